package token

import (
	"crypto/sha256"
	"crypto/subtle"
	"strings"
)

// Digest is the hash of a token. Digests have equal lengths, so comparing them takes the same
// time whatever was sent.
type Digest [sha256.Size]byte

// Hash returns the digest of token.
func Hash(token string) Digest {
	var buf [256]byte // keeps the copy of a usual token off the heap
	return sha256.Sum256(append(buf[:0], token...))
}

// List is a set of accepted tokens.
type List []Digest

// NewList returns the list of all given tokens.
func NewList(tokens ...[]string) (list List) {
	for _, group := range tokens {
		for _, token := range group {
			list = append(list, Hash(token))
		}
	}
	return list
}

var empty = Hash("")

// Contains reports, in constant time, whether l has the token. It never has the empty one.
func (l List) Contains(d *Digest) bool {
	found := 0
	for i := range l {
		found |= subtle.ConstantTimeCompare(d[:], l[i][:])
	}
	return found == 1 && *d != empty
}

// Bearer returns the token in an Authorization header (RFC 6750, section 2.1), or "".
func Bearer(header string) string {
	scheme, token, _ := strings.Cut(header, " ")
	if !strings.EqualFold(scheme, "bearer") {
		return ""
	}
	return strings.TrimLeft(token, " ")
}
