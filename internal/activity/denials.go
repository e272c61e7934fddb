package activity

import (
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/base/striped"
)

// DeniedChecks counts a node's denied checks by their cause. The zero value is empty. It is safe for concurrent use.
//
// Names come from the configuration, never from callers. Once there are MaxColumns causes, new ones have no count.
type DeniedChecks struct {
	counts sync.Map // of *striped.Counter, by cause
	causes atomic.Int64
}

type cause struct {
	limitName
	shadow bool
}

// Add counts one check. limit is as in [DeniedBy].
func (d *DeniedChecks) Add(policyName, limit string, shadow bool) {
	if count := find[striped.Counter](&d.causes, &d.counts, cause{limitName{policyName, limit}, shadow}); count != nil {
		count.Inc()
	}
}

// AddTotals adds the counts to totals, which has those of Checks and all others of DeniedBy already.
func (d *DeniedChecks) AddTotals(totals map[Key]uint64) {
	for key, count := range d.counts.Range {
		c := key.(cause)
		kind := DeniedBy
		if c.shadow {
			kind = ShadowDeniedBy
		}
		totals[Key{Kind: kind, Policy: c.policy, Name: c.limit}] += count.(*striped.Counter).Total()
	}

	// Checks have been denied since the totals of Checks were read. They must count in the same tick there,
	// or the causes would not add up to them.
	sums := make(map[Kind]uint64)
	for key, n := range totals {
		sums[key.Kind] += n
	}
	for kind, outcome := range map[Kind]string{DeniedBy: "denied", ShadowDeniedBy: "shadow_denied"} {
		checks := Key{Kind: Checks, Name: outcome}
		totals[checks] = max(totals[checks], sums[kind])
	}
}
