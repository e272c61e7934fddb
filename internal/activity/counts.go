package activity

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/base/striped"
)

// Outcomes are the names of the counters of kind Checks and Decisions.
var Outcomes = [...]string{"allowed", "denied", "shadow_denied", "error"}

// Counts counts a node's checks. The zero value is empty. It is safe for concurrent use.
//
// Names come from the configuration, never from callers. They stay after a policy is removed, so once
// there are MaxColumns, new ones are counted only in the totals of checks.
type Counts struct {
	checks    outcomeCounts
	decisions sync.Map // of *outcomeCounts, by policy
	denials   sync.Map // of *striped.Counter, by limitName
	names     atomic.Int64
}

type outcomeCounts [len(Outcomes)]striped.Counter

type limitName struct{ policy, limit string }

func (c *outcomeCounts) inc(outcome string) {
	if i := slices.Index(Outcomes[:], outcome); i >= 0 {
		c[i].Inc()
	}
}

// CheckOutcome counts one whole check.
func (c *Counts) CheckOutcome(outcome string) { c.checks.inc(outcome) }

// Decision counts one policy's decision.
func (c *Counts) Decision(policyName, outcome string) {
	if counts := find[outcomeCounts](&c.names, &c.decisions, policyName); counts != nil {
		counts.inc(outcome)
	}
}

// Denied counts one limit that denied a request.
func (c *Counts) Denied(policyName, limit string) {
	if count := find[striped.Counter](&c.names, &c.denials, limitName{policyName, limit}); count != nil {
		count.Inc()
	}
}

// find returns the value of name. It adds one if there is room, and otherwise returns nil. names counts those that were added.
func find[V any, K comparable](names *atomic.Int64, values *sync.Map, name K) *V {
	if value, found := values.Load(name); found {
		return value.(*V)
	}
	if names.Load() >= MaxColumns {
		return nil
	}
	value, found := values.LoadOrStore(name, new(V))
	if !found {
		names.Add(1)
	}
	return value.(*V)
}

// Totals returns the counts in the form that [Recorder.Record] takes.
func (c *Counts) Totals() map[Key]uint64 {
	totals := make(map[Key]uint64)
	put := func(kind Kind, policyName string, counts *outcomeCounts) {
		for i, outcome := range Outcomes {
			totals[Key{Kind: kind, Policy: policyName, Name: outcome}] = counts[i].Total()
		}
	}
	put(Checks, "", &c.checks)
	for name, counts := range c.decisions.Range {
		put(Decisions, name.(string), counts.(*outcomeCounts))
	}
	for name, count := range c.denials.Range {
		limit := name.(limitName)
		totals[Key{Kind: Denials, Policy: limit.policy, Name: limit.limit}] = count.(*striped.Counter).Total()
	}
	return totals
}
