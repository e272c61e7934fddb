package routelimit

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

const (
	// maxNameBytes bounds the name that a user gives.
	maxNameBytes = 1024
	// hashBytes is how much of the hash a derived name has. Only names with the same words can collide.
	hashBytes = 5
	// maxReadable is the room that the hash and its separator leave in a valid name of 64 bytes.
	maxReadable = 64 - 1 - 2*hashBytes
)

var word = regexp.MustCompile(`[A-Za-z0-9_.]+`)

// limitName returns a name that policy.ValidName accepts.
//
// The result identifies counters, so it must not change between releases: during an upgrade, old
// and new nodes would each admit the whole count.
func limitName(name string, period time.Duration) string {
	if policy.ValidName(name) {
		return name
	}
	// With the period in the hash, "2/s" and "100/h" on one route have different names in headers.
	hash := sha256.Sum256(fmt.Appendf(nil, "%d %s", period.Nanoseconds(), name))
	return fmt.Sprintf("%s-%x", readablePart(name), hash[:hashBytes])
}

// readablePart joins the words of the first line of name into the beginning of a valid name.
func readablePart(name string) string {
	firstLine, _, _ := strings.Cut(name, "\n")
	return joinWords(word.FindAllString(firstLine, -1), maxReadable)
}

// joinWords returns the beginning of a valid name, of at most maxBytes.
func joinWords(words []string, maxBytes int) string {
	text := strings.Join(words, "-")
	beginsWithLetter := text != "" && policy.ValidName(text[:1])
	if !beginsWithLetter {
		text = "limit-" + text
	}
	text = text[:min(len(text), maxBytes)]
	return strings.TrimSuffix(text, "-")
}
