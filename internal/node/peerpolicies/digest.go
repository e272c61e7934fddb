package peerpolicies

import (
	"crypto/sha256"
	"encoding/binary"
	"sync"

	"github.com/murmurate/murmurate/internal/base/valuehash"
	"github.com/murmurate/murmurate/policy"
)

// builtInDigest is the digest of a set that was made without policies.
var builtInDigest = sync.OnceValue(func() uint64 {
	builtIn, _ := policy.NewSet() // it has nothing to refuse
	return policyDigest(builtIn)
})

// Announced returns the digest that other members compare with theirs. It is 0, for no comparison, if the
// node was given no policies, as in a service that has only one-line limits.
func Announced(set *policy.Set) uint64 {
	if len(set.Policies()) == 0 {
		return 0
	}
	digest := policyDigest(set)
	if digest == builtInDigest() {
		return 0
	}
	return digest
}

// policyDigest hashes set, so that nodes can tell whether they have the same policies. It is
// never 0, and the order of the policies matters. Digests travel between nodes of different versions.
func policyDigest(set *policy.Set) uint64 {
	hash := sha256.New()
	for _, p := range set.Policies() {
		// These change no decision.
		p.Protect = false
		p.StartOver = ""
		valuehash.Write(hash, &p)
	}
	return max(binary.BigEndian.Uint64(hash.Sum(nil)), 1)
}
