package jwtauth

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/MicahParks/jwkset"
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
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(trimBOM(data), &set) != nil || set.Keys == nil {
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
// Package jwkset is given no others, so that a bad certificate chain or private member does not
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

func (b base64URL) encode() string { return base64.RawURLEncoding.EncodeToString(b) }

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
		key.algorithms = []string{j.Alg}
	}
	return key, nil
}

// key returns the secret or public key, with all algorithms of its type.
func (j *jwk) key() (Key, error) {
	if j.Kty == "oct" {
		keys, err := ParseSecret(j.K)
		if err != nil {
			return Key{}, fmt.Errorf("a secret that %w", err)
		}
		return keys[0], nil
	}
	if !j.isSupportedPublicKey() {
		return Key{}, errKeyType
	}

	members := jwkset.JWKMarshal{
		KTY: jwkset.KTY(j.Kty),
		CRV: jwkset.CRV(j.Crv),
		N:   j.N.encode(),
		E:   j.E.encode(),
		X:   j.X.encode(),
		Y:   j.Y.encode(),
	}
	parsed, err := jwkset.NewJWKFromMarshal(members, jwkset.JWKMarshalOptions{}, jwkset.JWKValidateOptions{})
	if err != nil {
		return Key{}, errInvalidKey
	}

	// Package jwkset accepts coordinates of any length. Short ones are fine, because some issuers
	// drop leading zeros, but none may be longer than the curve's size.
	if public, ok := parsed.Key().(*ecdsa.PublicKey); ok {
		size := (public.Params().BitSize + 7) / 8
		if len(j.X) > size || len(j.Y) > size {
			return Key{}, errInvalidKey
		}
	}
	return publicKey(parsed.Key())
}

func (j *jwk) isSupportedPublicKey() bool {
	switch j.Kty {
	case "RSA":
		return true
	case "EC":
		return curveAlgorithm[j.Crv] != ""
	case "OKP":
		return j.Crv == "Ed25519" && len(j.X) == ed25519.PublicKeySize
	default:
		return false
	}
}
