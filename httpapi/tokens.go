package httpapi

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
)

// tokenHeader carries a token when Authorization belongs to someone else, as
// it does in a gateway's request.
const tokenHeader = "X-Murmurate-Token" //nolint:gosec // the name of a header

// role is what a token permits. Each role includes the ones before it.
type role uint8

const (
	roleNone role = iota
	roleCheck
	roleAdmin
)

// digest is the hash of a token. Digests have equal lengths, so comparing them
// takes the same time whatever was sent.
type digest [sha256.Size]byte

// tokenSet is the tokens in force. It is immutable.
type tokenSet struct{ admin, check []digest }

// SetTokens replaces Options.Tokens and Options.CheckTokens. All handlers of
// the API use the new tokens from their next request on.
func (a *API) SetTokens(admin, check []string) {
	a.tokens.Store(&tokenSet{admin: digests(admin), check: digests(check)})
}

func digests(tokens []string) []digest {
	list := make([]digest, len(tokens))
	for i, token := range tokens {
		list[i] = sha256.Sum256([]byte(token))
	}
	return list
}

func (s *tokenSet) roleOf(token string) role {
	if token == "" {
		return roleNone
	}
	var buf [256]byte // keeps the copy of a usual token off the heap
	given := digest(sha256.Sum256(append(buf[:0], token...)))
	switch admin, check := given.in(s.admin), given.in(s.check); {
	case admin:
		return roleAdmin
	case check:
		return roleCheck
	}
	return roleNone
}

// identify returns the token of r that permits the most, and its role. The
// token is empty only if r has none.
func (s *tokenSet) identify(r *http.Request) (string, role) {
	first, second := bearer(r), lastOf(r.Header, tokenHeader)
	firstRole, secondRole := s.roleOf(first), s.roleOf(second)
	if first == "" || secondRole > firstRole {
		return second, secondRole
	}
	return first, firstRole
}

// in reports, in constant time, whether list contains d.
func (d *digest) in(list []digest) bool {
	found := 0
	for i := range list {
		found |= subtle.ConstantTimeCompare(d[:], list[i][:])
	}
	return found == 1
}

// bearer returns the bearer token of r (RFC 6750, section 2.1), or "".
func bearer(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "bearer") {
		return ""
	}
	return strings.TrimLeft(token, " ")
}
