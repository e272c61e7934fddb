package jwtclaims

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestOtherFormsOfAKey(t *testing.T) {
	t.Parallel()
	expired := &x509.Certificate{}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: testkit.Value(x509.CreateCertificate(rand.Reader, expired, expired, rsaKey.Public(), rsaKey))})
	pkcs1 := pem.EncodeToMemory(&pem.Block{Type: "RSA PUBLIC KEY", Bytes: x509.MarshalPKCS1PublicKey(&rsaKey.PublicKey)})
	for why, keys := range map[string][]Key{
		"a certificate":         testkit.Value(ParsePEM(certificate)),
		"PKCS #1":               testkit.Value(ParsePEM(pkcs1)),
		"saved on Windows":      testkit.Value(ParsePEM([]byte("\uFEFF" + strings.ReplaceAll(string(pemOf(rsaKey)), "\n", "\r\n")))),
		"padded":                testkit.Value(ParseJWKS([]byte(jwksOf(`{"kty":"RSA","e":"AQAB","n":"` + encode(rsaKey.N.Bytes()) + `=="}`)))),
		"beside unusable keys":  testkit.Value(ParseJWKS([]byte(jwksOf(`{"kty":"AKP"}`, `7`, jwkOf(p256Key, `,"use":"enc"`), jwkOf(rsaKey, ""))))),
		"with optional members": testkit.Value(ParseJWKS([]byte(jwksOf(jwkOf(rsaKey, `,"use":"sig","key_ops":["verify"],"x5t":"?","x5c":["?"]`))))),
	} {
		if _, err := (&tokenVerifier{Keys: keys}).Verify(sign("RS256", rsaKey, "", ana), 0); err != nil || len(keys) != 1 {
			t.Errorf("%s: %d keys, %v", why, len(keys), err)
		}
	}
}

func TestUnusableKeys(t *testing.T) {
	t.Parallel()
	private := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: testkit.Value(x509.MarshalPKCS8PrivateKey(edKey))})
	for _, tt := range []struct {
		parse      func([]byte) ([]Key, error)
		data, want string
	}{
		{ParseSecret, "short", "at least 16 bytes"},
		{ParseSecret, string(pemOf(rsaKey)), "not an HMAC secret"},
		{ParsePEM, "ssh-rsa AAAA", "no PEM public key"},
		{ParsePEM, string(private), "openssl pkey -pubout"},
		{ParsePEM, "-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n", "an invalid PUBLIC KEY"},
		{ParsePEM, string(pemOf(testkit.Value(rsa.GenerateKey(rand.Reader, 1024)))), "1024 bits"},
		{ParsePEM, string(pemOf(testkit.Value(ecdsa.GenerateKey(elliptic.P224(), rand.Reader)))), "unsupported key"},
		{ParseJWKS, `{"jwks_uri":"https://example.com"}`, "jwks_uri"},
		{ParseJWKS, jwksOf(), "no keys"},
		{ParseJWKS, jwksOf(jwkOf(rsaKey, `,"alg":"HS256"`)), "unsupported algorithm"},
		{ParseJWKS, jwksOf(jwkOf(rsaKey, `,"key_ops":["encrypt"]`)), "not for verifying"},
		{ParseJWKS, jwksOf(`{"kty":"EC","crv":"P-256","x":"AQ","y":"AQ"}`), "keys[0] is an invalid key"},
		{ParseJWKS, jwksOf(`{"kty":"OKP","crv":"Ed25519","x":"AQ"}`), "unsupported key"},
		{ParseJWKS, jwksOf(`{"kty":"oct"}`), "at least 16 bytes"},
		{ParseJWKS, jwksOf(slices.Repeat([]string{jwkOf(edKey, "")}, maxKeys+1)...), "more than 100 keys"},
	} {
		if keys, err := tt.parse([]byte(tt.data)); keys != nil || err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("got %v, want an error with %q", err, tt.want)
		}
	}
}
