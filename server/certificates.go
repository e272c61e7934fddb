package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/certexpiry"
)

// certificates are those of the listeners for clients. They can be replaced while
// the listeners serve: connections that come later get the new ones.
type certificates struct{ current atomic.Pointer[httpsConfig] }

// httpsConfig is one version of the certificates.
type httpsConfig struct {
	tls                    *tls.Config
	expiry, clientCAExpiry time.Time
}

// newCertificates are those of p, nil if it has none: HTTP is then plain.
func newCertificates(p config.PEM) (*certificates, error) {
	if p.Cert == nil {
		return nil, nil
	}
	first, err := serverTLS(p)
	if err != nil {
		return nil, err
	}
	c := new(certificates)
	c.current.Store(first)
	return c, nil
}

// config is what listeners serve with; nil for plain HTTP.
func (c *certificates) config() *tls.Config {
	if c == nil {
		return nil
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.current.Load().tls, nil },
	}
}

// serviceConfig is config without HTTP's application protocols (ALPN). Redis has none, and gRPC
// adds its own.
func (c *certificates) serviceConfig() *tls.Config {
	if c == nil {
		return nil
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			current := c.current.Load().tls.Clone()
			current.NextProtos = nil
			return current, nil
		},
	}
}

// expiry returns when the certificates in use expire. A time is zero if there is none.
func (c *certificates) expiry() (cert, clientCA time.Time) {
	if c == nil {
		return cert, clientCA
	}
	current := c.current.Load()
	return current.expiry, current.clientCAExpiry
}

// serverTLS is the TLS of an HTTPS server with the certificates p.
func serverTLS(p config.PEM) (*httpsConfig, error) {
	certificate, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		return nil, fmt.Errorf("http.tls: %w", err)
	}
	c := &tls.Config{
		MinVersion:   tls.VersionTLS12,
		Certificates: []tls.Certificate{certificate},
		NextProtos:   []string{"h2", "http/1.1"}, // net/http adds them only to the configuration that it is given
	}
	https := &httpsConfig{tls: c, expiry: certexpiry.Chain(p.Cert), clientCAExpiry: certexpiry.Bundle(p.CA)}
	if p.CA == nil {
		return https, nil
	}
	c.ClientCAs, c.ClientAuth = x509.NewCertPool(), tls.RequireAndVerifyClientCert
	if !c.ClientCAs.AppendCertsFromPEM(p.CA) {
		return nil, errors.New("http.tls.client_ca: holds no certificate in PEM form")
	}
	c.SessionTicketsDisabled = true // a ticket would let in whose authority has been taken away
	return https, nil
}
