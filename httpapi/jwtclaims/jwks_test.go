package jwtclaims

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/murmurate/murmurate/internal/testkit"
)

func rsaJWK(n, e string) string { return fmt.Sprintf(`{"kty":"RSA","n":%q,"e":%q}`, n, e) }

func ecJWK(curve string, x, y []byte) string {
	return fmt.Sprintf(`{"kty":"EC","crv":%q,"x":%q,"y":%q}`, curve, encode(x), encode(y))
}

// Issuers deviate from the RFCs in these ways, and JWK libraries refuse many of them.
func TestAcceptedJWKs(t *testing.T) {
	t.Parallel()
	// In standard base64, this modulus has "+", "/" and padding.
	modulus := bytes.Repeat([]byte{0xfb}, maxRSABits/8)
	largest := &rsa.PublicKey{N: new(big.Int).SetBytes(modulus), E: 65537}

	// The x coordinate of the base point of P-521 begins with a zero byte.
	p521 := elliptic.P521().Params()
	one := big.NewInt(1).FillBytes(make([]byte, 66))
	basePoint := testkit.Value(ecdsa.ParseRawPrivateKey(elliptic.P521(), one)).Public()

	for name, tt := range map[string]struct {
		jwk  string
		want any
	}{
		"the largest RSA key":     {rsaJWK(encode(modulus), "AQAB"), largest},
		"standard base64":         {rsaJWK(base64.StdEncoding.EncodeToString(modulus), "AQAB"), largest},
		"leading zeros":           {rsaJWK("AAAA"+encode(modulus), "AAEAAQ=="), largest},
		"a short coordinate":      {ecJWK("P-521", p521.Gx.Bytes(), p521.Gy.Bytes()), basePoint},
		"bad certificate members": {jwkOf(rsaKey, `,"x5c":"?","x5t":7,"x5t#S256":"?","x5u":":"`), rsaKey.Public()},
		"private RSA members":     {jwkOf(rsaKey, `,"d":"AQ","p":"?"`), rsaKey.Public()},
		"a private EC member":     {jwkOf(p256Key, `,"d":"AQ"`), p256Key.Public()},
		"a private OKP member":    {jwkOf(edKey, `,"d":"AQ"`), edKey.Public()},
		"members of other types":  {jwkOf(rsaKey, `,"crv":"P-256","x":"AQ","y":null,"k":""`), rsaKey.Public()},
		"an unknown operation":    {jwkOf(edKey, `,"key_ops":["verify","other"]`), edKey.Public()},
		"a repeated member":       {jwkOf(edKey, `,"kty":"OKP"`), edKey.Public()},
		"a name in capitals":      {strings.Replace(jwkOf(edKey, ""), "kty", "KTY", 1), edKey.Public()},
		"a secret":                {jwkOf(secret, ""), secret},
	} {
		keys, err := ParseJWKS([]byte(jwksOf(tt.jwk)))
		if err != nil || len(keys) != 1 || !reflect.DeepEqual(keys[0].material, tt.want) {
			t.Errorf("%s: got %v, %v", name, keys, err)
		}
	}
}

// These are the kinds of keys in the sets of common issuers, with the members that they add.
func TestKeysOfIssuersVerifyTheirTokens(t *testing.T) {
	t.Parallel()
	const chain = `,"x5c":["MIIC"],"x5t":"AAAA"`
	encryptionKey := jwkOf(rsaKey, `,"kid":"enc","use":"enc","alg":"RSA-OAEP"`+chain)
	for name, tt := range map[string]struct {
		algorithm string
		key       any
		members   string
	}{
		"RSA with an algorithm":           {"RS256", rsaKey, `,"use":"sig","alg":"RS256"`},
		"RSA with a chain and issuer":     {"RS256", rsaKey, `,"use":"sig","issuer":"https://id.example/{tenantid}"` + chain},
		"RSA-PSS":                         {"PS256", rsaKey, `,"use":"sig","alg":"PS256"` + chain},
		"P-256 from Web Crypto":           {"ES256", p256Key, `,"alg":"ES256","ext":true,"key_ops":["verify"]`},
		"P-384":                           {"ES384", p384Key, `,"use":"sig","alg":"ES384"`},
		"P-521":                           {"ES512", p521Key, ""},
		"Ed25519":                         {"EdDSA", edKey, `,"use":"sig","alg":"EdDSA"`},
		"Ed25519 from Web Crypto":         {"Ed25519", edKey, `,"alg":"Ed25519","ext":true,"key_ops":["verify"]`},
		"only the key has the new name":   {"EdDSA", edKey, `,"alg":"Ed25519"`},
		"only the token has the new name": {"Ed25519", edKey, `,"alg":"EdDSA"`},
	} {
		keys, err := parseJWKS([]byte(jwksOf(encryptionKey, jwkOf(tt.key, kid("a")+tt.members))), false)
		if err != nil || len(keys) != 1 || !keys[0].fits(tt.algorithm, "a") {
			t.Errorf("%s: got %v, %v", name, keys, err)
			continue
		}
		token := sign(tt.algorithm, tt.key, kid("a"), `{}`)
		if _, err := jwt.Parse(token, func(*jwt.Token) (any, error) { return keys[0].material, nil }); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestKeyFilesInUTF16(t *testing.T) {
	t.Parallel()
	for text, parse := range map[string]func([]byte) ([]Key, error){jwksOf(jwkOf(edKey, "")): ParseJWKS, string(pemOf(edKey)): ParsePEM} {
		wide := []byte("\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00")
		if keys, err := parse(wide); err != nil || !reflect.DeepEqual(keys[0].material, edKey.Public()) {
			t.Errorf("%s: got %v, %v", text, keys, err)
		}
		if _, err := parse(wide[:len(wide)-1]); err == nil || !strings.Contains(err.Error(), "invalid UTF-16") {
			t.Errorf("%s, truncated: got %v", text, err)
		}
	}
}

// An unusable key is skipped, and is an error only if the set has no other key.
func TestSkippedJWKs(t *testing.T) {
	t.Parallel()
	const invalid = "an invalid key"
	const unsupported = "an unsupported key"
	n := encode(rsaKey.N.Bytes())
	point := testkit.Value(p256Key.PublicKey.Bytes())
	x := point[1:33]
	y := point[33:]

	for name, tt := range map[string]struct{ jwk, want string }{
		"not an object":          {`7`, invalid},
		"no type":                {`{}`, unsupported},
		"an unknown type":        {`{"kty":"AKP"}`, unsupported},
		"an unknown curve":       {ecJWK("secp256k1", x, y), unsupported},
		"key agreement":          {strings.Replace(jwkOf(edKey, ""), "Ed25519", "X25519", 1), unsupported},
		"bad base64":             {rsaJWK("?", "AQAB"), invalid},
		"no modulus":             {rsaJWK("", "AQAB"), "keys[0] is an"},
		"a small modulus":        {rsaJWK("AQAB", "AQAB"), "17 bits"},
		"a large modulus":        {rsaJWK(encode(strings.Repeat("\xff", 1025)), "AQAB"), "8200 bits"},
		"no exponent":            {rsaJWK(n, ""), invalid},
		"an exponent of 1":       {rsaJWK(n, "AQ"), invalid},
		"an exponent of 32 bits": {rsaJWK(n, encode("\x80\x00\x00\x01")), invalid},
		"an exponent of 65 bits": {rsaJWK(n, "AQAAAAAAAQAB"), invalid},
		"a point off the curve":  {ecJWK("P-256", y, x), invalid},
		"a missing coordinate":   {ecJWK("P-256", x, nil), invalid},
		"a short Ed25519 key":    {`{"kty":"OKP","crv":"Ed25519","x":"AQAB"}`, unsupported},
		"the point at infinity":  {ecJWK("P-256", []byte{0}, []byte{0}), invalid},
		"a long coordinate":      {ecJWK("P-256", append([]byte{0}, x...), y), invalid},
		"encryption":             {jwkOf(rsaKey, `,"use":"enc"`), "not for verifying"},
		"no operations":          {jwkOf(rsaKey, `,"key_ops":[]`), "not for verifying"},
		"a published secret":     {jwkOf(secret, ""), "must not be published"},
	} {
		_, err := parseJWKS([]byte(jwksOf(tt.jwk)), false)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want an error with %q", name, err, tt.want)
		}
		keys, err := parseJWKS([]byte(jwksOf(tt.jwk, jwkOf(edKey, ""))), false)
		if err != nil || len(keys) != 1 {
			t.Errorf("%s, beside a usable key: %d keys, %v", name, len(keys), err)
		}
	}
}
