package cluster

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A node without a mandate decides by the part of those who follow it, beginning with
// what the counters, or a copy of them, leave. If both are lost to it, it takes the
// counters for used up when that happened. Outdated ones are good for no more than its own
// share.

// comesWithin is how long partitions may take to come to who is to act for their owner,
// if somebody else on its side has done so.
const comesWithin = 100 * time.Millisecond

// ground is what such a decision goes by.
type ground struct {
	parts, all int // of so many members
	// table has the counters or a copy. Nil: they are lost since then.
	table *limiter.Table
	since limiter.Instant
}

// part is what this node goes by for a call of which it has no mandate, or not the newest
// counters. ok is false if it is not its to decide, or not yet.
func (g *guard) part(p int, call *limiter.Call, now limiter.Instant) (on *ground, ok bool) {
	c := g.c
	c.mu.Lock()
	defer c.mu.Unlock()
	s := g.side.Load()
	if c.view == nil || s == nil {
		return nil, false
	}
	followers := g.partOf(p, call, now)
	if followers == nil {
		return nil, false
	}
	lost, l := time.Since(s.since), &g.lineage[p]
	unknown := min(int64(lost), max(now.Mono-l.heard, 0)) // for how long nobody else has spent those parts
	on = &ground{parts: followers.parts(p, call, now, true), all: s.all, since: limiter.Instant{Mono: now.Mono - unknown, Wall: now.Wall - unknown}}
	switch table, generation := g.best(p); {
	case table != nil && generation >= l.newest:
		on.table = table
	case table != nil && !call.Conserve && !outlived(call, on.since, now):
		on.table, on.parts = table, 1 // the share that any node has
	case lost < comesWithin:
		return nil, false
	case c.ownerOf(p) == c.view.Self && 2*len(s.members) > s.all && c.reported(p):
		return nil, false // it is back, and is brought the counters once it is followed
	}
	return on, true
}

// partOf is by whose part this node decides for a partition, nil if it does not.
func (g *guard) partOf(p int, call *limiter.Call, now limiter.Instant) *following {
	c := g.c
	comes := !c.table.Has(p) && g.bringer(p) != ""
	switch keeps := c.keeperOf(p) == c.view.Self; {
	case c.ownerOf(p) == c.view.Self:
		left := g.outdated(p) && (c.table.Has(p) || c.kept[p]) && !c.reported(p)
		if g.renewing || left || g.onCredit(p, call) || !comes && now.Mono >= g.owns.until.Load() {
			return g.owns.followers.Load()
		}
	case !keeps && c.table.Has(p) && g.actsFor(p):
		return &following{members: 1, own: g.pledge} // until it has been brought to who is to have it
	case keeps && !comes:
		return g.acts.followers.Load()
	}
	return nil
}

// best is the table that has the newest of what is here of a partition, nil if nothing is.
func (g *guard) best(p int) (_ *limiter.Table, generation uint64) {
	c, l := g.c, &g.lineage[p]
	if (c.table.Has(p) || c.kept[p]) && l.held >= l.copied && (l.held > 0 || !c.doubtful(p)) {
		return c.table, l.held
	}
	if _, copied := g.copied[p]; copied {
		return g.Copies, l.copied
	}
	return nil, 0
}

// look is what the counters answer to a peek of call, by local, which is the call with
// the parts of the limits.
func (on *ground) look(now limiter.Instant, local *limiter.Call) ([]limiter.Result, error) {
	results := make([]limiter.Result, len(local.Charges))
	if on.table != nil {
		return results, on.table.Look(now, local, results)
	}
	for i, c := range local.Charges {
		results[i] = c.Limit.UsedUp(on.since, now, c.Cost)
	}
	return results, nil
}

// part decides by the part of the members that follow this node.
func (s *Share) part(call *limiter.Call, results []limiter.Result, on *ground) error {
	s.parts.Lock()
	defer s.parts.Unlock()
	fits, err := s.fits(call, results, on)
	if err != nil || !fits {
		return err
	}
	if err := s.spend(call, results, on.parts, on.all, unanswered{}); err != nil {
		return err
	}
	if call.Op == limiter.Release || !slices.ContainsFunc(results, denied) {
		s.arrears.track(call)
	}
	return nil
}

// fits reports whether the counters leave what call asks for beside what was spent of
// the part. If not, or if call only looks, it is answered.
func (s *Share) fits(call *limiter.Call, results []limiter.Result, on *ground) (bool, error) {
	switch call.Op {
	case limiter.Take, limiter.Hold, limiter.Acquire, limiter.Peek:
	default:
		return true, nil
	}
	now, peek := s.clock.Now(), *call
	peek.Op = limiter.Peek
	local, _ := shareCall(call, on.parts, on.all)
	counted := local // by which all sides together stay within the limit
	if !call.Conserve {
		counted = call // by which each does, as far as it knows
	}
	left, err := on.look(now, counted)
	if err != nil {
		return false, err
	}
	if err := doPart(s.table, now, &peek, results, on.parts, on.all); err != nil {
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
