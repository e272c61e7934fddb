package jwtclaims

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/base/plaintext"
)

// maxKeySetBytes bounds the JSON text of a key set.
const maxKeySetBytes = 1 << 20

// ParseJWKS returns the signing keys of a JSON Web Key Set (RFC 7517). It skips keys
// that it cannot use, and fails if none is left. Its errors do not quote the keys.
func ParseJWKS(data []byte) ([]Key, error) { return parseJWKS(data, true) }

// parseJWKS skips HMAC keys unless the set is private.
func parseJWKS(data []byte, private bool) ([]Key, error) {
	if len(data) > maxKeySetBytes {
		return nil, fmt.Errorf("is larger than %d MiB", maxKeySetBytes>>20)
	}
	text, err := plaintext.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("contains %w", err)
	}
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(text, &set) != nil || set.Keys == nil {
		return nil, errors.New(`is not a JSON Web Key Set such as {"keys":[...]}; an OpenID provider gives its address as jwks_uri`)
	}
	if len(set.Keys) > maxKeys {
		return nil, errTooManyKeys
	}
	var keys []Key
	none := errors.New("contains no keys")
	for i, raw := range set.Keys {
		if key, err := parseJWK(raw, private); err == nil {
			keys = append(keys, key)
		} else {
			none = fmt.Errorf("contains no usable key; keys[%d] is %w", i, err)
		}
	}
	if len(keys) == 0 {
		return nil, none
	}
	return keys, nil
}

// jwk has the members of a key that verification needs (RFC 7518, section 6, and RFC 8037).
// The others are ignored, so that a bad certificate chain or private member does not
// make a good public key unusable.
type jwk struct {
	Kty, Kid, Use, Alg, Crv string
	Operations              []string `json:"key_ops"`
	N, E, X, Y, K           base64URL
}

type base64URL []byte

// UnmarshalText also accepts the padding and the standard alphabet that some issuers write.
func (b *base64URL) UnmarshalText(text []byte) (err error) {
	*b, err = base64.RawURLEncoding.DecodeString(toRawURL.Replace(string(text)))
	return err
}

var (
	toRawURL      = strings.NewReplacer("=", "", "+", "-", "/", "_")
	errInvalidKey = errors.New("an invalid key")
)

func parseJWK(raw []byte, private bool) (Key, error) {
	var j jwk
	switch {
	case json.Unmarshal(raw, &j) != nil:
		return Key{}, errInvalidKey
	case j.Use != "" && j.Use != "sig", j.Operations != nil && !slices.Contains(j.Operations, "verify"):
		return Key{}, errors.New("not for verifying signatures")
	case j.Kty == "oct" && !private:
		return Key{}, errors.New("an HMAC secret, which must not be published")
	}
	key, err := j.key()
	if err != nil {
		return Key{}, err
	}
	key.id = j.Kid
	if j.Alg != "" {
		if !slices.Contains(key.algorithms, j.Alg) {
			return Key{}, fmt.Errorf("a key for the unsupported algorithm %.20q", j.Alg)
		}
		if !slices.Contains(edAlgorithms, j.Alg) { // those are two names of one algorithm
			key.algorithms = []string{j.Alg}
		}
	}
	return key, nil
}

// key returns the secret or public key, with all algorithms of its type.
func (j *jwk) key() (Key, error) {
	switch {
	case j.Kty == "oct":
		keys, err := ParseSecret(j.K)
		if err != nil {
			return Key{}, fmt.Errorf("a secret that %w", err)
		}
		return keys[0], nil
	case j.Kty == "RSA":
		return j.rsaKey()
	case j.Kty == "EC" && curves[j.Crv] != nil:
		return j.ecdsaKey(curves[j.Crv])
	case j.Kty == "OKP" && j.Crv == "Ed25519":
		return publicKey(ed25519.PublicKey(j.X))
	default:
		return Key{}, errKeyType
	}
}

var curves = map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(), "P-521": elliptic.P521()}

func (j *jwk) rsaKey() (Key, error) {
	exponent := new(big.Int).SetBytes(j.E)
	inRange := exponent.IsInt64() && exponent.Int64() >= 2 && exponent.Int64() <= math.MaxInt32
	if len(j.N) == 0 || !inRange {
		return Key{}, errInvalidKey
	}
	return publicKey(&rsa.PublicKey{N: new(big.Int).SetBytes(j.N), E: int(exponent.Int64())})
}

func (j *jwk) ecdsaKey(curve elliptic.Curve) (Key, error) {
	size := (curve.Params().BitSize + 7) / 8
	point := []byte{4} // the uncompressed form of SEC 1, section 2.3.3
	for _, coordinate := range []base64URL{j.X, j.Y} {
		if len(coordinate) == 0 || len(coordinate) > size {
			return Key{}, errInvalidKey
		}
		zeros := make([]byte, size-len(coordinate)) // some issuers drop leading zeros
		point = slices.Concat(point, zeros, coordinate)
	}
	public, err := ecdsa.ParseUncompressedPublicKey(curve, point) // checks that it is on the curve
	if err != nil {
		return Key{}, errInvalidKey
	}
	return publicKey(public)
}
