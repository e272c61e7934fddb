package fallback

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
)

// Basis is what a node decides by when it has no lease or no current counters: the
// parts of the members that follow it, and what is known of the counters.
type Basis struct {
	Parts, All int // of so many members
	// Table has the counters or a copy. Nil: they are lost since then.
	Table *limiter.Table
	Since limiter.Instant
}

// look is what the counters answer to a peek of call, by local, which is the call with
// the parts of the limits.
func (on *Basis) look(now limiter.Instant, local *limiter.Call) ([]limiter.Result, error) {
	results := make([]limiter.Result, len(local.Charges))
	if on.Table != nil {
		return results, on.Table.Look(now, local, results)
	}
	for i, c := range local.Charges {
		results[i] = c.Limit.UsedUp(on.Since, now, c.Cost)
	}
	return results, nil
}

// DoOn decides by the part of the members that follow this node.
func (s *Share) DoOn(call *limiter.Call, results []limiter.Result, on *Basis) error {
	s.parts.Lock()
	defer s.parts.Unlock()
	fits, err := s.fits(call, results, on)
	if err != nil || !fits {
		return err
	}
	if err := DoPart(s.table, s.clock.Now(), call, results, on.Parts, on.All); err != nil {
		return err
	}
	s.record(call, results, unanswered{})
	if call.Op == limiter.Release || !slices.ContainsFunc(results, base.Denied) {
		s.arrears.track(call)
	}
	return nil
}

// fits reports whether the counters leave what call asks for beside what was spent of
// the part. If not, or if call only looks, it is answered.
func (s *Share) fits(call *limiter.Call, results []limiter.Result, on *Basis) (bool, error) {
	switch call.Op {
	case limiter.Take, limiter.Hold, limiter.Acquire, limiter.Peek:
	default:
		return true, nil
	}
	now, peek := s.clock.Now(), *call
	peek.Op = limiter.Peek
	local, _ := shareCall(call, on.Parts, on.All)
	counted := local // by which all sides together stay within the limit
	if !call.Conserve {
		counted = call // by which each does, as far as it knows
	}
	left, err := on.look(now, counted)
	if err != nil {
		return false, err
	}
	if err := DoPart(s.table, now, &peek, results, on.Parts, on.All); err != nil {
		return false, err
	}
	fits := call.Op != limiter.Peek
	for i := range results {
		r, c := &results[i], &local.Charges[i]
		spent := c.Limit.Capacity() - r.Remaining
		room := max(left[i].Remaining-spent, 0)
		r.Source, r.Remaining = limiter.SourceShare, min(r.Remaining, room)
		if r.Allowed && max(c.Cost, 1) > room {
			r.Allowed, fits = false, false
			if r.RetryAfter = left[i].RetryAfter; r.RetryAfter <= 0 {
				r.RetryAfter = c.Limit.WindowEnd(now)
			}
			r.RetryAfter = min(r.RetryAfter, shareRetry)
		}
	}
	return fits, nil
}
