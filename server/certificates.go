package server

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/base/certexpiry"
)

// certificates are those of the listeners for clients. They can be replaced while
// the listeners serve: connections that come later get the new ones.
type certificates struct{ current atomic.Pointer[httpsConfig] }

// httpsConfig is one version of the certificates.
type httpsConfig struct {
	tls *tls.Config
	// grpc differs from tls only with grpc.client_ca.
	grpc *tls.Config

	expiry, clientCAExpiry, grpcClientCAExpiry time.Time
}

// newCertificates returns the certificates of cfg, or nil if the listeners serve plain text.
func newCertificates(cfg *config.Config) (*certificates, error) {
	if cfg.ServerPEM().Cert == nil {
		return nil, nil
	}
	first, err := serverTLS(cfg)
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
func (c *certificates) serviceConfig(name ListenerName) *tls.Config {
	if c == nil {
		return nil
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			current := c.current.Load()
			own := current.tls
			if name == GRPCListener {
				own = current.grpc
			}
			own = own.Clone()
			own.NextProtos = nil
			return own, nil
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

// grpcClientCAExpiry returns when grpc.client_ca expires, or the zero time.
func (c *certificates) grpcClientCAExpiry() time.Time {
	if c == nil {
		return time.Time{}
	}
	return c.current.Load().grpcClientCAExpiry
}

// serverTLS prepares the certificates of cfg for the listeners.
func serverTLS(cfg *config.Config) (*httpsConfig, error) {
	p := cfg.ServerPEM()
	grpcCA := cfg.GRPCClientCA()
	certificate, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		return nil, fmt.Errorf("http.tls: %w", err)
	}
	base := &tls.Config{
		MinVersion:   tls.VersionTLS12,
		Certificates: []tls.Certificate{certificate},
		NextProtos:   []string{"h2", "http/1.1"}, // net/http adds them only to the configuration that it is given
	}
	c := &httpsConfig{expiry: certexpiry.Chain(p.Cert), clientCAExpiry: certexpiry.Bundle(p.CA), grpcClientCAExpiry: certexpiry.Bundle(grpcCA)}
	c.tls, err = withClientCA(base, "http.tls.client_ca", p.CA)
	if err != nil {
		return nil, err
	}
	c.grpc, err = withClientCA(c.tls, "grpc.client_ca", grpcCA)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// withClientCA returns a copy of base that admits only clients with a certificate from one of the
// authorities. If there are none, it returns base.
func withClientCA(base *tls.Config, setting string, authorities []byte) (*tls.Config, error) {
	if authorities == nil {
		return base, nil
	}
	c := base.Clone()
	c.ClientCAs = x509.NewCertPool()
	c.ClientAuth = tls.RequireAndVerifyClientCert
	if !c.ClientCAs.AppendCertsFromPEM(authorities) {
		return nil, fmt.Errorf("%s: holds no certificate in PEM form", setting)
	}
	c.SessionTicketsDisabled = true // a ticket would admit a client whose authority has been removed
	return c, nil
}
