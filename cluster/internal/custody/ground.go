package custody

import (
	"time"

	"github.com/murmurate/murmurate/cluster/internal/fallback"
	"github.com/murmurate/murmurate/limiter"
)

// A node without a mandate decides by the part of those who follow it, beginning with
// what the counters, or a copy of them, leave. If both are lost to it, it takes the
// counters for used up when that happened. Outdated ones are good for no more than its own
// share.

// comesWithin is how long partitions may take to come to who is to act for their owner,
// if somebody else on its side has done so.
const comesWithin = 100 * time.Millisecond

// part is what this node goes by for a call of which it has no mandate, or not the newest
// counters. ok is false if it is not its to decide, or not yet.
func (g *guard) part(p int, call *limiter.Call, now limiter.Instant) (on *fallback.Basis, ok bool) {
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
	on = &fallback.Basis{Parts: followers.parts(p, call, now, true), All: s.all, Since: limiter.Instant{Mono: now.Mono - unknown, Wall: now.Wall - unknown}}
	switch table, generation := g.best(p); {
	case table != nil && generation >= l.newest:
		on.Table = table
	case table != nil && !call.Conserve && !outlived(call, on.Since, now):
		on.Table, on.Parts = table, 1 // the share that any node has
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
