package request

import (
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// MaxKeyWait is how long a check may wait for its token's key to be fetched.
const MaxKeyWait = 100 * time.Millisecond

// TokenVerifier verifies the tokens of requests, for policies that use jwt:CLAIM.
// A *jwtclaims.Verifier is one. It must be safe for concurrent use.
type TokenVerifier interface {
	// VerifyToken returns the claims of the request's token, or nil if it has none. It may
	// wait up to maxWait for the issuer's keys. Its errors are those of [policy.Claims].
	VerifyToken(request policy.Attributes, maxWait time.Duration) (policy.Claims, error)
}

// TokenSource holds a TokenVerifier behind one pointer, because every request copies it.
type TokenSource struct{ Verifier TokenVerifier }

// Token is the result of verifying the token of one request.
type Token struct {
	claims policy.Claims // nil without a valid token
	err    error
}

// noToken is shared by the requests that have none.
var noToken = new(Token)

// Read verifies the token of a request. s may be nil.
func (s *TokenSource) Read(a policy.Attributes, maxWait time.Duration) *Token {
	if s == nil {
		return noToken
	}
	claims, err := s.Verifier.VerifyToken(a, maxWait)
	if claims == nil && err == nil {
		return noToken
	}
	return &Token{claims, err}
}

// Claim implements the Claim method of policy.Claims.
func (t *Token) Claim(name string) (value string, verified bool, err error) {
	if t.claims == nil || t.err != nil {
		return "", false, t.err
	}
	return t.claims.Claim(name)
}

// List implements httpsyntax.ClaimLists. t may be nil.
func (t *Token) List(name string) []string {
	if t == nil || t.err != nil {
		return nil
	}
	if lists, ok := t.claims.(httpsyntax.ClaimLists); ok {
		return lists.ClaimList(name)
	}
	return nil
}
