package membership

import (
	"crypto/rand"
	"strings"
)

// bootNameChars is the length of the random suffix that distinguishes the boots of one ID. It
// gives 60 bits.
const bootNameChars = 12

// bootName returns a gossip name for this boot. Every boot needs a new one, because memberlist
// is slow to accept a known name at a new address.
func bootName(id string) string {
	return id + "." + strings.ToLower(rand.Text()[:bootNameChars])
}
