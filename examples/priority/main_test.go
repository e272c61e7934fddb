package main

import (
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestLowTierLeavesAReserve(t *testing.T) {
	c, err := config.Load(config.Source{File: "murmurate.yaml"})
	testkit.Must(t, err)
	set, err := c.PolicySet()
	testkit.Must(t, err)
	tiered := set.Policies()[0]
	flat := tiered
	flat.Tiers = policy.Tiers{}

	const refilled = 2 * (rounds - 1)
	for name, want := range map[string]struct {
		policy      policy.Policy
		high, total int
	}{
		// The last high-priority call takes one unit of the reserve.
		"with tiers": {tiered, rounds, 80 + refilled + 1},
		// Round n begins with 100 - 9(n-1) units, and needs 11.
		"without": {flat, 10, 100 + refilled},
	} {
		testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
			got, err := flood(t.Context(), n)
			testkit.Must(t, err)
			if got["high"] != want.high || got["high"]+got["low"] != want.total {
				t.Errorf("%s: admitted %v, want %d high of %d", name, got, want.high, want.total)
			}
		}, want.policy)
	}
}
