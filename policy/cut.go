package policy

import (
	"fmt"
	"slices"
)

// Cut is what holds while the network is cut and the members of the cluster are
// on several sides. The zero value is Available.
type Cut uint8

const (
	// Available lets the side with more than half of the members go on with the
	// whole limit. Every other side spends its members' part of it. Together they
	// admit at most 1.5 times the limit, while no member changes sides.
	Available Cut = iota
	// Conserve lets every side spend its members' part only, so that together they
	// never admit more than the limit. The part of a member that is gone is
	// missing until it is evicted.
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
