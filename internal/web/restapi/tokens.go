package restapi

import (
	"net/http"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/web/httptext"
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

// tokenSet is the tokens in force. It is immutable.
type tokenSet struct{ admin, check token.List }

// SetTokens replaces Options.Tokens and Options.CheckTokens. All handlers of
// the API use the new tokens from their next request on.
func (a *API) SetTokens(admin, check []string) {
	a.tokens.Store(&tokenSet{admin: token.NewList(admin), check: token.NewList(check)})
}

// roleOf returns the role that a token grants.
func (s *tokenSet) roleOf(text string) role {
	if text == "" {
		return roleNone
	}
	given := token.Hash(text)
	admin := s.admin.Contains(&given)
	check := s.check.Contains(&given)
	switch {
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
	first := bearer(r)
	second := httptext.LastHeaderValue(r.Header, tokenHeader)
	firstRole := s.roleOf(first)
	secondRole := s.roleOf(second)
	if first == "" || secondRole > firstRole {
		return second, secondRole
	}
	return first, firstRole
}

// bearer returns the bearer token of r, or "".
func bearer(r *http.Request) string { return token.Bearer(r.Header.Get("Authorization")) }
