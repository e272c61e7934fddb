package share

import (
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// Fraction is K/N of a limit.
type Fraction struct{ K, N int }

// Reduced returns call with that fraction of its limits.
func (f Fraction) Reduced(call *limiter.Call) *limiter.Call {
	reduced, _ := reduceCall(call, f)
	return reduced
}

// Spend decides call from a fraction of its limits, and records what it admits as pending
// usage. left is a replica's answer to a peek, or nil if there is no replica. The share
// admits no more than left allows, less what it has admitted already.
//
// For an Update with a left, the replica's answer is the Result of the call's first operation,
// where [limiter.Table.Look] puts it.
func (s *Share) Spend(call *limiter.Call, results []limiter.Result, f Fraction, left []limiter.Result) error {
	if call.Op == limiter.Update {
		if left != nil {
			s.learnCounter(call)
		}
		s.update(call, results, false)
		return nil
	}

	if err := s.decide(call, results, f, left); err != nil {
		return err
	}
	s.record(call, results, true)
	if call.Op == limiter.Release || !slices.ContainsFunc(results, cluster.Denied) {
		s.pending.recordSlots(call)
	}
	return nil
}

// decide is [Decide] on the share's table. The owner's remembered denials also apply.
func (s *Share) decide(call *limiter.Call, results []limiter.Result, f Fraction, left []limiter.Result) error {
	left = s.knownLeft(call, left)
	if left != nil {
		// Decide peeks and then charges. Two calls at once could both take the last unit of left.
		s.decideMu.Lock()
		defer s.decideMu.Unlock()
	}
	return Decide(s.table, s.clock.Now(), call, results, f, left)
}

// canDeny reports whether a limit denies op when it has too few units left.
func canDeny(op limiter.Op) bool {
	return op.Properties().Asks || op == limiter.Peek
}

// Decide decides call in table against a fraction of its limits. If left is not nil, the table's
// count must also stay within left's Remaining. The caller must then serialize the calls for these
// counters.
func Decide(table *limiter.Table, now limiter.Instant, call *limiter.Call, results []limiter.Result, f Fraction, left []limiter.Result) error {
	// The hold of a conserved call may have been made at another node, or before left has shrunk.
	rechecks := call.Conserve && call.Recheck && call.Op.Properties().Confirms
	mustFitLeft := canDeny(call.Op) || rechecks
	if left == nil || !mustFitLeft {
		return doFraction(table, now, call, results, f)
	}

	// The table knows nothing of left, so peek first, and charge only if the call fits both.
	peek := *call
	peek.Op = limiter.Peek
	if rechecks {
		peek.Recheck = false // in a peek, it asks for room in the table
	}
	if err := doFraction(table, now, &peek, results, f); err != nil {
		return err
	}
	if results[0].Repeated { // a repeat charges nothing, so it needs no room
		return doFraction(table, now, call, results, f)
	}

	reduced, admits := reduceCall(call, f)
	room := make([]int64, len(results))
	fits := true
	for i := range results {
		r := &results[i]
		c := &reduced.Charges[i]
		capacity := int64(1) // of a share that admits only a first call
		if admits[i] {
			capacity = c.Limit.Capacity()
		}

		// left does not include what this table has admitted.
		spent := max(capacity-r.Remaining, 0)
		room[i] = max(left[i].Remaining-spent, 0)
		r.Excess = max(r.Excess, left[i].Excess)
		r.Remaining = min(r.Remaining, room[i])

		exceedsRoom := r.Allowed && needsRoom(*c) && units(c) > room[i]
		if left[i].Cooling || exceedsRoom {
			denyFromEstimate(r, &left[i], c.Limit, now)
			fits = false
		}
		if rechecks && !r.Allowed {
			// A cooldown hides the count, and would not stop the table from confirming an open hold.
			fits = false
		}
	}
	if !fits || call.Op == limiter.Peek {
		return nil
	}

	// The charge overwrites the results, so they are capped again.
	err := doFraction(table, now, call, results, f)
	for i := range results {
		if c := &call.Charges[i]; c.Cost > 0 {
			room[i] -= units(c)
		}
		results[i].Remaining = min(results[i].Remaining, max(room[i], 0))
		results[i].Excess = max(results[i].Excess, left[i].Excess)
	}
	return err
}

// denyFromEstimate turns r into a denial because of left, what the limit is known to have left.
func denyFromEstimate(r, left *limiter.Result, limit *limiter.Limit, now limiter.Instant) {
	r.Allowed = false
	r.Cooling = left.Cooling

	wait := left.RetryAfter
	if wait <= 0 { // the replica names no time, for example because it would admit the call
		wait = limit.WindowEnd(now)
	}
	r.RetryAfter = min(wait, timing.MaxShareRetry)
}

// needsRoom reports whether c is denied when its counter has too few units left.
func needsRoom(c limiter.Charge) bool { return !c.Limit.Soft && !c.CooldownOnly }

// units returns how much capacity c needs.
func units(c *limiter.Charge) int64 {
	if c.Limit.Algorithm == limiter.Concurrency {
		return 1
	}
	return max(c.Cost, 1)
}
