package jwtclaims

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// This file verifies JSON Web Tokens and reads their claims.
//
// [tokenVerifier.Verify] first looks for a token's hash in a bounded cache. On a miss it
// picks the keys that fit the token's issuer, algorithm and key ID, and has
// github.com/golang-jwt/jwt check the signature. Each key is tied to the algorithms
// of its type, so a public key is never used as an HMAC secret. Expiry is checked on
// every call, cached or not.
//
// Keys are fixed, or come from a [Remote] key set that a goroutine refreshes. Nothing
// in a token chooses a URL or supplies a key. Encrypted tokens and revocation lists
// are not supported.

// MaxTokenBytes is the size of the largest token that is read.
const MaxTokenBytes = 16 << 10

// tokenVerifier checks tokens. Set its fields before the first call. It is then safe
// for concurrent use.
type tokenVerifier struct {
	Keys       []Key
	Remote     *Remote  // nil: there are only Keys
	Unverified bool     // signatures are not checked
	Issuer     string   // empty: any
	Audience   []string // a token needs one of them; empty: any
	Leeway     time.Duration
	// QualifySubject makes the claim sub read ISSUER#SUB.
	QualifySubject bool
	// Others verify the tokens that name their Issuer; their Leeway and Others are not
	// used. If there are any, an empty Issuer means that no further issuer is accepted.
	Others []*tokenVerifier

	cache cache
}

// RFC 9864 renames EdDSA with this curve to Ed25519. Issuers mix the two names, as when Web Crypto
// exports the key and another library signs, so both stand for one method.
func init() {
	if jwt.GetSigningMethod(ed25519Name) == nil {
		jwt.RegisterSigningMethod(ed25519Name, func() jwt.SigningMethod { return jwt.SigningMethodEdDSA })
	}
}

// parser leaves the claims to checkClaims and Verify, because a cached token's dates
// are checked again. It allows padding, which AWS load balancers write.
var parser = jwt.NewParser(jwt.WithValidMethods(algorithms), jwt.WithoutClaimsValidation(), jwt.WithJSONNumber(), jwt.WithPaddingAllowed())

// Verify checks a token in compact form. If its key is unknown, Verify waits up
// to patience for the remote keys. The error is [ErrNoKeys] or says what is wrong with the token.
func (v *tokenVerifier) Verify(text string, patience time.Duration) (Token, error) {
	if len(text) > MaxTokenBytes {
		return Token{}, errTooLarge
	}
	sum := sha256.Sum256([]byte(text))
	e := v.cache.get(sum)
	if e == nil || e.keys != e.by.remoteKeys() { // its key may have been removed
		by, err := v.verifierOf(text)
		if err == nil {
			e, err = by.checkWithRefresh(text, patience)
		}
		if err != nil {
			return Token{}, err
		}
		v.cache.put(sum, e)
	}
	switch now := float64(time.Now().UnixMilli()) / 1000; {
	case now-v.Leeway.Seconds() >= e.expires:
		return Token{}, errExpired
	case now+v.Leeway.Seconds() < e.notBefore:
		return Token{}, errEarly
	}
	return Token{text: text, entry: e}, nil
}

func (v *tokenVerifier) remoteKeys() *keySet {
	if v.Remote == nil {
		return nil
	}
	return v.Remote.keys.Load()
}

// checkWithRefresh is check, repeated with fresh remote keys if those could help.
func (v *tokenVerifier) checkWithRefresh(text string, patience time.Duration) (*entry, error) {
	keys := v.remoteKeys()
	e, token, err := v.check(text, keys)
	if v.Remote == nil || (!errors.Is(err, errUnknownKey) && !errors.Is(err, errSignature)) || !v.keyMayBeNew(token, keys) {
		return e, err
	}
	current := v.Remote.refresh(keys, patience)
	if fresh := v.remoteKeys(); fresh != keys {
		e, _, err = v.check(text, fresh)
		return e, err
	}
	if !current {
		return nil, ErrNoKeys
	}
	return nil, err
}

// keyMayBeNew reports whether a remote key that has not been fetched yet could have signed token.
func (v *tokenVerifier) keyMayBeNew(token *jwt.Token, remote *keySet) bool {
	id := keyID(token)
	named := func(k Key) bool { return id != "" && k.id == id }
	return !slices.Contains(hmacAlgorithms, token.Method.Alg()) &&
		!slices.ContainsFunc(v.Keys, named) && !slices.ContainsFunc(remote.list(), named)
}

func (s *keySet) list() []Key {
	if s == nil {
		return nil
	}
	return s.keys
}

func keyID(token *jwt.Token) string {
	id, _ := token.Header["kid"].(string)
	return id
}

// check verifies everything but the dates. token is not nil if the error is about its key or signature.
func (v *tokenVerifier) check(text string, remote *keySet) (_ *entry, token *jwt.Token, err error) {
	claims := jwt.MapClaims{}
	if v.Unverified {
		token, _, err = parser.ParseUnverified(text, claims)
	} else {
		token, err = parser.ParseWithClaims(text, claims, func(t *jwt.Token) (any, error) { return v.candidates(t, remote) })
	}
	switch {
	case token == nil || errors.Is(err, jwt.ErrTokenMalformed):
		return nil, nil, errMalformed
	case token.Method == nil || !v.accepts(token.Method.Alg()):
		return nil, token, errAlgorithm
	case token.Header["crit"] != nil: // RFC 7515, section 4.1.11
		return nil, token, errCritical
	case errors.Is(err, errUnknownKey):
		return nil, token, errUnknownKey
	case err != nil:
		return nil, token, errSignature
	}
	e, err := v.checkClaims(claims)
	if err != nil {
		return nil, token, err
	}
	e.by = v
	e.keys = remote
	return e, token, nil
}

// accepts reports whether any key, fetched or not, could have the given algorithm.
func (v *tokenVerifier) accepts(algorithm string) bool {
	if v.Unverified || (v.Remote != nil && !slices.Contains(hmacAlgorithms, algorithm)) {
		return slices.Contains(algorithms, algorithm)
	}
	return slices.ContainsFunc(v.Keys, func(k Key) bool { return k.fits(algorithm, "") })
}

// candidates returns the keys that may have signed token.
func (v *tokenVerifier) candidates(token *jwt.Token, remote *keySet) (any, error) {
	var set jwt.VerificationKeySet
	algorithm := token.Method.Alg()
	id := keyID(token)
	for _, keys := range [][]Key{v.Keys, remote.list()} {
		for i := range keys {
			if keys[i].fits(algorithm, id) {
				set.Keys = append(set.Keys, keys[i].material)
			}
		}
	}
	if len(set.Keys) == 0 {
		return nil, errUnknownKey
	}
	return set, nil
}

func (v *tokenVerifier) checkClaims(claims jwt.MapClaims) (*entry, error) {
	if issuer, _ := claims.GetIssuer(); v.Issuer != "" && issuer != v.Issuer {
		return nil, errIssuer
	}
	accepted := func(audience string) bool { return slices.Contains(v.Audience, audience) }
	if len(v.Audience) > 0 && !slices.ContainsFunc(audiences(claims), accepted) {
		return nil, errAudience
	}
	expires, ok1 := date(claims["exp"], math.Inf(1))
	notBefore, ok2 := date(claims["nbf"], math.Inf(-1))
	if !ok1 || !ok2 {
		return nil, errDates
	}
	return &entry{expires: expires, notBefore: notBefore}, nil
}

// audiences returns whom a token is for. The access tokens of Amazon Cognito have client_id
// instead of aud. As in Amazon API Gateway, that counts only if there is no aud.
func audiences(claims jwt.MapClaims) []string {
	if client, ok := claims["client_id"].(string); ok && claims["aud"] == nil {
		return []string{client}
	}
	all, _ := claims.GetAudience() // a malformed one matches nothing
	return all
}

// date returns a claim as Unix seconds. A float cannot overflow, as a time.Time could.
func date(claim any, absent float64) (seconds float64, ok bool) {
	if claim == nil {
		return absent, true
	}
	number, _ := claim.(json.Number)
	seconds, err := number.Float64()
	return seconds, err == nil
}
