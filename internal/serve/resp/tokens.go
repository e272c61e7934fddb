package resp

import "github.com/murmurate/murmurate/internal/base/token"

// tokenSet is the passwords in force. It is immutable.
type tokenSet struct {
	required bool
	accepted token.List
}

// SetTokens replaces the passwords of AUTH. As over HTTP, a client needs a token only if there are
// check tokens, and an admin token serves as one too. A connection whose token has been removed
// must authenticate again before its next command.
func (s *Server) SetTokens(admin, check []string) {
	s.tokens.Store(&tokenSet{required: len(check) > 0, accepted: token.NewList(admin, check)})
}

// admits reports whether a client with the given password may count.
func (t *tokenSet) admits(password *token.Digest) bool {
	return !t.required || t.accepted.Contains(password)
}
