package node

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/valuehash"
	"github.com/murmurate/murmurate/policy"
)

// announcedDigest returns the digest that other members compare with theirs, or 0 for no comparison. A node
// that has only one-line limits differs from every daemon, which has at least the built-in policy.
func announcedDigest(set *policy.Set) uint64 {
	if len(set.Policies()) == 0 {
		return 0
	}
	return policyDigest(set)
}

// policyDigest hashes set, so that nodes can tell whether they have the same policies. It is
// never 0, and the order of the policies matters. Digests travel between nodes of different versions.
func policyDigest(set *policy.Set) uint64 {
	hash := sha256.New()
	for _, p := range set.Policies() {
		// Protection changes no decision.
		p.Protect = false
		valuehash.Write(hash, &p)
	}
	return max(binary.BigEndian.Uint64(hash.Sum(nil)), 1)
}
