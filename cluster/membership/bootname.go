package membership

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

const (
	// bootNameChars is the length of the random suffix that distinguishes the boots of one ID. It
	// gives 60 bits.
	bootNameChars = 12
	// bootSeparator precedes that suffix. It occurs neither in an ID, nor in the names of
	// release 0.3 and earlier.
	bootSeparator = "+"
)

// bootName returns a gossip name for this boot. Every boot needs a new one, because memberlist
// is slow to accept a known name at a new address.
//
// The part before bootSeparator survives a restart. It includes a hash of the seeds, because two
// clusters may use the same IDs.
func bootName(id string, seeds []string) string {
	suffix := strings.ToLower(rand.Text()[:bootNameChars])
	return fmt.Sprintf("%s.%08x%s%s", id, seedsHash(seeds), bootSeparator, suffix)
}

// seedsHash returns a hash of the seeds that does not depend on their order.
func seedsHash(seeds []string) uint32 {
	sorted := slices.Sorted(slices.Values(seeds))
	return uint32(xxhash.Sum64String(strings.Join(sorted, ",")))
}
