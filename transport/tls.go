package transport

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"time"
)

// certificateName is the name in every certificate of [SecretTLS]. Node names do not matter:
// anyone who holds the secret is a member.
const certificateName = "peer.murmurate.invalid"

// The validity of every certificate that derives from a secret. Any holder of the secret can issue
// a new one, so an expiry would add no protection, and would cut off a node whose clock is wrong.
var (
	validFrom  = time.Date(1970, 1, 1, 0, 0, 0, 0, time.UTC)
	validUntil = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // RFC 5280, section 4.1.2.5: no expiry
)

// DeriveKey derives n bytes (at most 8,160) for one purpose from the cluster secret, by HKDF
// with SHA-256 (RFC 5869). A key reveals nothing about the secret or about keys for other
// purposes. HKDF does not strengthen a weak secret, so the secret should hold at least 128
// random bits.
func DeriveKey(secret, purpose string, n int) ([]byte, error) {
	key, err := hkdf.Key(sha256.New, []byte(secret), []byte("murmurate cluster secret"), "murmurate/1 "+purpose, n)
	if err != nil {
		return nil, fmt.Errorf("derive the key for %s: %w", purpose, err)
	}
	return key, nil
}

// SecretTLS returns a configuration for both ends of mutual TLS 1.3 (RFC 8446) between the
// holders of one secret. It derives the key of an Ed25519 certificate authority from the secret.
// The node issues its own certificate with that key. The handshake does not depend on the clock
// of either node.
func SecretTLS(secret string) (*tls.Config, error) {
	a, err := secretAuthority(secret)
	if err != nil {
		return nil, err
	}
	own, err := a.issue()
	if err != nil {
		return nil, fmt.Errorf("make the peer certificate: %w", err)
	}
	trusted := x509.NewCertPool()
	trusted.AddCert(a.certificate)
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		ServerName:             certificateName,
		RootCAs:                trusted,
		ClientCAs:              trusted,
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own, nil },
		GetClientCertificate:   func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil },
		ClientAuth:             tls.RequireAndVerifyClientCert,
		SessionTicketsDisabled: true,
	}, nil
}

// RotatingSecretTLS is like [SecretTLS], but also accepts peers whose certificates
// derive from secondary. The node's own certificate derives from secret.
func RotatingSecretTLS(secret, secondary string) (*tls.Config, error) {
	config, err := SecretTLS(secret)
	if err != nil {
		return nil, err
	}
	other, err := secretAuthority(secondary)
	if err != nil {
		return nil, err
	}
	config.RootCAs.AddCert(other.certificate) // ClientCAs is the same pool
	return config, nil
}

// secretAuthority derives the authority of a secret.
func secretAuthority(secret string) (*authority, error) {
	if secret == "" {
		return nil, errors.New("cluster secret: must not be empty")
	}
	seed, err := DeriveKey(secret, "peer authority", ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	a, err := newAuthority(ed25519.NewKeyFromSeed(seed))
	if err != nil {
		return nil, fmt.Errorf("make the peer authority: %w", err)
	}
	return a, nil
}

// authority signs this node's certificates.
type authority struct {
	key         ed25519.PrivateKey
	certificate *x509.Certificate
}

// newAuthority returns the authority for key. Its certificate is the same on every node.
func newAuthority(key ed25519.PrivateKey) (*authority, error) {
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "murmurate cluster authority"},
		NotBefore:             validFrom,
		NotAfter:              validUntil,
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	certificate, err := x509.ParseCertificate(der)
	return &authority{key: key, certificate: certificate}, err
}

// issue creates a new key and certificate for this node.
func (a *authority) issue() (*tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber: serial,
		DNSNames:     []string{certificateName},
		NotBefore:    validFrom,
		NotAfter:     validUntil,
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, public, a.key)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, nil
}
