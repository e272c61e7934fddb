package jwtclaims

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

var (
	secret     = []byte("a secret of sixteen bytes or more")
	rsaKey     = testkit.Value(rsa.GenerateKey(rand.Reader, 2048))
	p256Key    = testkit.Value(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	p384Key    = testkit.Value(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))
	p521Key    = testkit.Value(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))
	edKey      = ed25519.NewKeyFromSeed([]byte(strings.Repeat("a", 32)))
	otherEdKey = ed25519.NewKeyFromSeed([]byte(strings.Repeat("b", 32)))
)

func encode[T string | []byte](data T) string {
	return base64.RawURLEncoding.EncodeToString([]byte(data))
}

// sign returns a token with exactly the given payload. more holds further members of the header.
func sign(algorithm string, key any, more, payload string) string {
	signed := encode(`{"alg":"`+algorithm+`"`+more+`}`) + "." + encode(payload)
	return signed + "." + encode(testkit.Value(jwt.GetSigningMethod(algorithm).Sign(signed, key)))
}

func pemOf(key crypto.Signer) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: testkit.Value(x509.MarshalPKIXPublicKey(key.Public()))})
}

// jwkOf returns the public JWK of key, with the members in more.
func jwkOf(key any, more string) string {
	switch k := key.(type) {
	case *rsa.PrivateKey:
		return fmt.Sprintf(`{"kty":"RSA","n":%q,"e":"AQAB"%s}`, encode(k.N.Bytes()), more)
	case *ecdsa.PrivateKey:
		point := testkit.Value(k.PublicKey.Bytes())[1:]
		return fmt.Sprintf(`{"kty":"EC","crv":%q,"x":%q,"y":%q%s}`, k.Params().Name, encode(point[:len(point)/2]), encode(point[len(point)/2:]), more)
	case ed25519.PrivateKey:
		return fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","x":%q%s}`, encode([]byte(k[32:])), more)
	}
	return fmt.Sprintf(`{"kty":"oct","k":%q%s}`, encode(key.([]byte)), more)
}

func jwksOf(keys ...string) string { return `{"keys":[` + strings.Join(keys, ",") + `]}` }

func kid(id string) string { return `,"kid":"` + id + `"` }

func withSecret() *tokenVerifier { return &tokenVerifier{Keys: testkit.Value(ParseSecret(secret))} }
