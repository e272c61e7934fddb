package cluster

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A node without a mandate decides by the part of those who follow it, beginning with
// what the counters, or a copy of them, leave. If both are lost to it, it takes the
// counters for used up when that happened.

// comesWithin is how long partitions may take to come to who is to act for their owner,
// if somebody else on its side has done so.
const comesWithin = 100 * time.Millisecond

// ground is what such a decision goes by.
type ground struct {
	followers, all int // members
	// free is the same without those who owe this node something, for limits that all
	// sides together must not exceed.
	free int
	// table has the counters or a copy. Nil: they are lost since then.
	table *limiter.Table
	since limiter.Instant
}

// part is what this node goes by for a partition of which it has no mandate or no
// counters. ok is false if it is not its to decide, or not yet.
func (g *guard) part(p int, now limiter.Instant) (on *ground, ok bool) {
	c := g.c
	c.mu.Lock()
	defer c.mu.Unlock()
	s := g.side.Load()
	if c.view == nil || s == nil {
		return nil, false
	}
	owner, m := c.ownerOf(p), &g.acts
	comes := !c.table.Has(p) && g.bringer(p) != ""
	switch {
	case owner == c.view.Self:
		if m = &g.owns; !g.renewing && (comes || now.Mono < m.until.Load()) {
			return nil, false
		}
	case c.table.Has(p) && g.actsFor(p) && (s.whole() || s.has(owner) || s.ring.Owner(p) != s.self):
		return &ground{followers: 1, free: 1, all: s.all, table: c.table}, true // until it has been brought to who is to have it
	case s.whole() || s.has(owner) || s.ring.Owner(p) != s.self || comes:
		return nil, false
	}
	on = &ground{followers: max(1, int(m.followers.Load())), free: max(1, int(m.clear.Load())), all: s.all}
	_, copied := g.copied[p]
	switch lost := time.Since(s.since); {
	case (c.table.Has(p) || c.kept[p]) && !c.doubtful(p):
		on.table = c.table
	case copied:
		on.table = g.Copies
	case lost < comesWithin:
		return nil, false
	case owner == c.view.Self && 2*len(s.members) > s.all && c.reported(p):
		return nil, false // it is back, and is brought the counters once it is followed
	default:
		on.since = limiter.Instant{Mono: now.Mono - int64(lost), Wall: now.Wall - int64(lost)}
	}
	return on, true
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
	return s.spend(call, results, on.part(call), on.all, unanswered{})
}

// part is how many members' parts call may spend.
func (on *ground) part(call *limiter.Call) int {
	if call.Conserve {
		return on.free
	}
	return on.followers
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
	local, _ := shareCall(call, on.part(call), on.all)
	counted := local // by which all sides together stay within the limit
	if !call.Conserve {
		counted = call // by which each does, as far as it knows
	}
	left, err := on.look(now, counted)
	if err != nil {
		return false, err
	}
	if err := doPart(s.table, now, &peek, results, on.part(call), on.all); err != nil {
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
