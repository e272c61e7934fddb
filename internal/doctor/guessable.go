package doctor

import (
	"regexp"
	"slices"
)

const generate = "`openssl rand -hex 32`"

// A generated secret of minSecretBytes practically never falls below the other two bounds.
const (
	minSecretBytes   = 16
	minOwnBytes      = 9
	minDistinctBytes = 5
)

// filler matches what examples and placeholders are made of.
var filler = regexp.MustCompile(`(?i)^\$+\{.*\}$|(change|replace)[-_ ]?(me|this|with)?|murmurate|cluster|identity|secret|password|token|admin|check|` +
	`example|please|super|test|your|the|0?1234(5678(90?)?)?|abcdef|[-_ ]`)

// guessable reports whether a secret is set, and is short, repetitive or taken from an example. It
// does not recognize every weak secret.
func guessable(secret string) bool {
	if secret == "" {
		return false
	}
	own := filler.ReplaceAll([]byte(secret), nil)
	if len(secret) < minSecretBytes || len(own) < minOwnBytes {
		return true
	}
	slices.Sort(own)
	return len(slices.Compact(own)) < minDistinctBytes
}
