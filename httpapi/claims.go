package httpapi

import (
	"time"

	"github.com/murmurate/murmurate/internal/web/requestinfo"
	"github.com/murmurate/murmurate/policy"
)

// maxKeyWait is how long a check may wait for its token's key to be fetched.
const maxKeyWait = 100 * time.Millisecond

// TokenVerifier verifies the tokens of requests, for policies that use jwt:CLAIM.
// A *jwtclaims.Verifier is one. It must be safe for concurrent use.
type TokenVerifier interface {
	// VerifyToken returns the claims of the request's token, or nil if it has none. It may
	// wait up to maxWait for the issuer's keys. Its errors are those of [policy.Claims].
	VerifyToken(request policy.Attributes, maxWait time.Duration) (policy.Claims, error)
}

// tokenSource holds a TokenVerifier behind one pointer, because every request copies it.
type tokenSource struct{ verifier TokenVerifier }

// newTokenSource returns a tokenSource that verifies with v, or nil if v is nil or a nil
// pointer.
func newTokenSource(v TokenVerifier) *tokenSource {
	if isNil(v) {
		return nil
	}
	return &tokenSource{v}
}

// requestToken is the result of verifying the token of one request.
type requestToken struct {
	claims policy.Claims // nil without a valid token
	err    error
}

// noToken is shared by the requests that have none.
var noToken = new(requestToken)

// read verifies the token of a request. s may be nil.
func (s *tokenSource) read(a policy.Attributes, maxWait time.Duration) *requestToken {
	if s == nil {
		return noToken
	}
	claims, err := s.verifier.VerifyToken(a, maxWait)
	if claims == nil && err == nil {
		return noToken
	}
	return &requestToken{claims, err}
}

// claim implements the Claim method of policy.Claims.
func (t *requestToken) claim(name string) (value string, verified bool, err error) {
	if t.claims == nil || t.err != nil {
		return "", false, t.err
	}
	return t.claims.Claim(name)
}

// list implements requestinfo.ClaimLists. t may be nil.
func (t *requestToken) list(name string) []string {
	if t == nil || t.err != nil {
		return nil
	}
	if lists, ok := t.claims.(requestinfo.ClaimLists); ok {
		return lists.ClaimList(name)
	}
	return nil
}
