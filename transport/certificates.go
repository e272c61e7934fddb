package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/certexpiry"
)

// Certificates holds an operator's PEM files for mutual TLS 1.3 between peers: the node's
// certificate (valid for server and client use), its key, and the certificate authorities (CAs)
// of all peers.
//
// Host names are not verified, because peer addresses come from gossip. Anyone with a
// certificate from one of the CAs is a member, so give the cluster a CA of its own.
//
// The certificates can be replaced at any time. Certificates is safe for concurrent use.
type Certificates struct{ current atomic.Pointer[credentials] }

// credentials is one consistent set of certificate, key and CAs.
type credentials struct {
	own     *tls.Certificate
	trusted *x509.CertPool
	server  *tls.Config // for accepted connections

	ownExpiry, trustedExpiry time.Time
}

// LoadCertificates reads the certificate, its key and the CAs from the named PEM files.
func LoadCertificates(cert, key, ca string) (*Certificates, error) {
	var contents [3][]byte
	for i, f := range []struct{ what, file string }{{"certificate", cert}, {"key", key}, {"authority", ca}} {
		var err error
		contents[i], err = os.ReadFile(f.file)
		if err != nil {
			return nil, fmt.Errorf("peer %s: %w", f.what, err)
		}
	}
	c := new(Certificates)
	if err := c.Replace(contents[0], contents[1], contents[2]); err != nil {
		return nil, fmt.Errorf("%w (in %s, %s and %s)", err, cert, key, ca)
	}
	return c, nil
}

// Replace sets the PEM contents that new connections use. Open connections stay open. If the
// contents are invalid or the key does not match, Replace returns an error and changes nothing.
func (c *Certificates) Replace(cert, key, ca []byte) error {
	own, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return fmt.Errorf("peer certificate with its key: %w", err)
	}
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM(ca) {
		return errors.New("peer authority: no certificate in PEM format found")
	}
	c.current.Store(&credentials{own: &own, trusted: trusted, ownExpiry: certexpiry.Chain(cert), trustedExpiry: certexpiry.Bundle(ca), server: &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{own},
		ClientCAs:              trusted,
		ClientAuth:             tls.RequireAndVerifyClientCert,
		SessionTicketsDisabled: true,
	}})
	return nil
}

// Expiry returns the earliest expiry in the node's certificate chain, and the latest among the
// CAs.
func (c *Certificates) Expiry() (cert, ca time.Time) {
	current := c.current.Load()
	return current.ownExpiry, current.trustedExpiry
}

// TLS returns a configuration for both ends of a connection. It follows later calls of
// [Certificates.Replace].
func (c *Certificates) TLS() *tls.Config {
	return &tls.Config{
		MinVersion:           tls.VersionTLS13,
		GetConfigForClient:   func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.current.Load().server, nil },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.current.Load().own, nil },
		// The dialing side verifies the chain below, without the host name.
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection verifies
		VerifyConnection:   func(s tls.ConnectionState) error { return verifyServer(s, c.current.Load().trusted) },
	}
}

var errNoCertificate = errors.New("the peer showed no certificate")

// verifyServer verifies the certificate chain of the peer that was dialed.
func verifyServer(s tls.ConnectionState, trusted *x509.CertPool) error {
	if len(s.PeerCertificates) == 0 {
		return errNoCertificate
	}
	between := x509.NewCertPool()
	for _, c := range s.PeerCertificates[1:] {
		between.AddCert(c)
	}
	_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{
		Roots:         trusted,
		Intermediates: between,
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
	return err
}
