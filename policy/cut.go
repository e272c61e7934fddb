package policy

import (
	"fmt"
	"slices"
)

// Cut selects how a limit is enforced during a network split. The zero value is
// Available.
type Cut uint8

const (
	// Available lets the majority side use the whole limit, and each minority side its
	// members' share. Together they admit at most 1.5 times the limit, as long as no
	// member changes sides.
	Available Cut = iota
	// Conserve lets every side use only its members' share, so together they never exceed
	// the limit. The share of a failed member is unavailable until it is evicted.
	Conserve
)

var cutNames = []string{Available: "available", Conserve: "conserve"}

// ParseCut returns the mode with the given configuration name.
func ParseCut(name string) (Cut, bool) {
	i := slices.Index(cutNames, name)
	return Cut(max(i, 0)), i >= 0
}

// String returns the configuration name: "available" or "conserve".
func (c Cut) String() string {
	if int(c) < len(cutNames) {
		return cutNames[c]
	}
	return fmt.Sprintf("cut(%d)", uint8(c))
}
