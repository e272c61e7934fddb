package jwtclaims

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/internal/base/plaintext"
)

const (
	minSecretBytes = 16
	minRSABits     = 2048 // RFC 7518, section 3.3
	maxRSABits     = 8192 // bounds the time of a verification
	// maxKeys bounds a key set. A token without a key ID is tried against all of it.
	maxKeys = 100
)

// Key verifies the signatures of the algorithms that fit its type.
type Key struct {
	id         string // empty: fits a token with any key ID
	algorithms []string
	material   any
}

const ed25519Name = "Ed25519"

var (
	hmacAlgorithms = []string{"HS256", "HS384", "HS512"}
	rsaAlgorithms  = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}
	edAlgorithms   = []string{"EdDSA", ed25519Name}
	curveAlgorithm = map[string]string{"P-256": "ES256", "P-384": "ES384", "P-521": "ES512"}
	// algorithms are all that a token may name.
	algorithms = slices.Concat(hmacAlgorithms, rsaAlgorithms, []string{"ES256", "ES384", "ES512"}, edAlgorithms)
)

// fits reports whether k may have signed a token with the given header.
func (k *Key) fits(algorithm, id string) bool {
	return slices.Contains(k.algorithms, algorithm) && (id == "" || k.id == "" || k.id == id)
}

// ParseSecret returns the one key of an HMAC secret. Its errors do not quote the secret.
func ParseSecret(secret []byte) ([]Key, error) {
	switch {
	case len(secret) < minSecretBytes:
		return nil, fmt.Errorf("must have at least %d bytes, got %d", minSecretBytes, len(secret))
	case bytes.Contains(secret, []byte("-----BEGIN")):
		return nil, errors.New("is a PEM key, not an HMAC secret: anyone who has a public key could sign tokens with it; configure it as the public key")
	}
	return []Key{{algorithms: hmacAlgorithms, material: bytes.Clone(secret)}}, nil
}

// ParsePEM returns the public keys and the keys of the certificates in data. The
// dates and issuers of certificates are not checked.
func ParsePEM(data []byte) ([]Key, error) {
	text, err := plaintext.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("contains %w", err)
	}
	var keys []Key
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		public, err := parseBlock(block)
		if err != nil {
			return nil, err
		}
		key, err := publicKey(public)
		if err != nil {
			return nil, fmt.Errorf("contains %w", err)
		}
		keys = append(keys, key)
	}
	switch {
	case len(keys) == 0:
		return nil, errors.New("contains no PEM public key or certificate")
	case len(keys) > maxKeys:
		return nil, errTooManyKeys
	}
	return keys, nil
}

var errTooManyKeys = fmt.Errorf("contains more than %d keys", maxKeys)

func parseBlock(block *pem.Block) (public any, err error) {
	switch block.Type {
	case "PUBLIC KEY":
		public, err = x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		public, err = x509.ParsePKCS1PublicKey(block.Bytes)
	case "CERTIFICATE":
		var certificate *x509.Certificate
		certificate, err = x509.ParseCertificate(block.Bytes)
		if err == nil {
			public = certificate.PublicKey
		}
	default:
		return nil, fmt.Errorf("contains a PEM block of type %.40q: use only public keys and certificates; "+
			"`openssl pkey -pubout` prints the public half of a private key", block.Type)
	}
	if err != nil {
		return nil, fmt.Errorf("contains an invalid %s: %w", block.Type, err)
	}
	return public, nil
}

// publicKey ties a public key to its algorithms.
func publicKey(public any) (Key, error) {
	switch k := public.(type) {
	case *rsa.PublicKey:
		if bits := k.N.BitLen(); bits < minRSABits || bits > maxRSABits {
			return Key{}, fmt.Errorf("an RSA key of %d bits: use %d to %d", bits, minRSABits, maxRSABits)
		}
		return Key{algorithms: rsaAlgorithms, material: k}, nil
	case *ecdsa.PublicKey:
		if algorithm, ok := curveAlgorithm[k.Params().Name]; ok {
			return Key{algorithms: []string{algorithm}, material: k}, nil
		}
	case ed25519.PublicKey:
		if len(k) == ed25519.PublicKeySize {
			return Key{algorithms: edAlgorithms, material: k}, nil
		}
	}
	return Key{}, errKeyType
}

var errKeyType = errors.New("an unsupported key: use RSA, ECDSA (P-256, P-384, P-521) or Ed25519")
