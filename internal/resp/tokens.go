package resp

import (
	"crypto/sha256"
	"crypto/subtle"
	"slices"
)

// digest is the hash of a token. Digests have equal lengths, so comparing them takes the same
// time whatever was sent.
type digest [sha256.Size]byte

// tokenSet is the passwords in force. It is immutable.
type tokenSet struct {
	required bool
	digests  []digest
}

// SetTokens replaces the passwords of AUTH. As over HTTP, a client needs a token only if there are
// check tokens, and an admin token serves as one too. A connection whose token has been removed
// must authenticate again before its next command.
func (s *Server) SetTokens(admin, check []string) {
	set := &tokenSet{required: len(check) > 0}
	for _, token := range slices.Concat(admin, check) {
		if token != "" {
			set.digests = append(set.digests, sha256.Sum256([]byte(token)))
		}
	}
	s.tokens.Store(set)
}

// admits reports, in constant time, whether a client with the given password may count.
func (t *tokenSet) admits(password *digest) bool {
	found := 0
	for i := range t.digests {
		found |= subtle.ConstantTimeCompare(password[:], t.digests[i][:])
	}
	return found == 1 || !t.required
}
