package custody

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A mandate says that nobody else decides now. It does not say that nobody else has
// decided since the counters here were last charged: a cut leaves counters and copies behind
// on one side while the other goes on. Generations tell those from the ones that count.
//
// Whoever decides for a partition begins a generation of it with each whole copy that it
// writes, and tells all members. They tell whoever is to have the partition before they follow
// it. Any two majorities have a member in common, so a node with a mandate knows whether its
// counters are outdated. It does not decide by those, nor charge them.

// wantAfter is how long a node waits to be brought the newest counters before it asks for
// a copy of them: sessions come up within a second of each other.
const wantAfter = time.Second

// lineage is the generations of one partition. 0: there is no such state, or it was never
// copied.
type lineage struct {
	held, copied uint64 // of the counters and of the copy that are here
	newest       uint64 // that this node knows of
	// heard is when it came to know that, of Instant.Mono.
	heard int64
}

// outdated reports whether somebody has gone on with other counters of the partition than
// are here. It needs no lock.
func (g *guard) outdated(p int) bool { return g != nil && g.standing[p].outdated.Load() }

// hold notes the generation of the counters that are here, after they have come or gone.
func (g *guard) hold(p int, generation uint64) {
	l := &g.lineage[p]
	l.held = generation
	g.standing[p].outdated.Store(l.held < l.newest)
	g.behind = g.behind || l.held < l.newest && g.c.table.Has(p)
}

// merged notes that counters of a generation were added to those that are here.
func (g *guard) merged(p int, generation uint64) {
	if g != nil {
		g.hold(p, max(g.lineage[p].held, generation))
	}
}

// hear notes that there is a generation of a partition, and reports whether that is news.
func (g *guard) hear(p int, generation uint64, now limiter.Instant) bool {
	l := &g.lineage[p]
	if generation <= l.newest {
		return false
	}
	l.newest, l.heard = generation, now.Mono
	g.hold(p, l.held)
	return true
}

// leads reports whether it is for this node to begin generations of a partition.
func (g *guard) leads(now limiter.Instant, p int) bool {
	return g.rules(now, p) && !g.outdated(p) && !g.mandateFor(p).presumed.Load() && g.c.keeperOf(p) == g.c.view.Self
}

// raise begins a generation. That it is at least the wall clock, in milliseconds, puts it
// after those of which a cut has kept the news from this node.
func (g *guard) raise(now limiter.Instant, p int) {
	g.hold(p, max(g.lineage[p].held+1, uint64(max(now.Wall, 0)/int64(time.Millisecond))))
}

// generationOf is that of what this node would hand over of a partition.
func (g *guard) generationOf(p int) uint64 {
	switch {
	case g == nil:
		return 0
	case g.c.onlyCopied(p):
		return g.lineage[p].copied
	}
	return g.lineage[p].held
}

// catchUp sees to the outdated partitions that this node is to have. The newest counters may
// be with a member that is lost to it alone, whose standbys see no reason to bring their
// copies: they are asked for.
func (g *guard) catchUp(s *side, now time.Time) {
	c, at := g.c, g.c.clock.Now()
	if s.whole() {
		if !g.behind && g.caughtUp == s {
			return
		}
		g.writeOff(s, now)
	}
	var wanted partitionSet
	waited := min(now.Sub(s.since), now.Sub(c.since)) >= wantAfter
	g.behind, g.caughtUp = false, s
	for p := range g.allotted(c.view.Self).all() {
		if !g.outdated(p) || !c.table.Has(p) {
			continue
		}
		g.behind = true
		switch l := &g.lineage[p]; {
		case !g.rules(at, p) || c.reported(p):
		case l.copied > l.held && g.bringer(p) == "":
			g.adopt(p)
			c.notify()
		case waited:
			wanted.add(p)
		}
	}
	if wanted != g.wanted {
		g.wanted, g.briefing.due = wanted, true
	}
}

// offer has the copies brought that a member wants, if they are the newest.
func (g *guard) offer(to string, wanted *partitionSet) {
	for p := range wanted.all() {
		if l := &g.lineage[p]; l.copied > 0 && l.copied >= l.newest && g.c.keeperOf(p) == to {
			g.orphans[p] = true
			g.c.rouse()
		}
	}
}

// writeOff goes on with outdated counters of this node's own, if all members follow it, are in touch
// with each other, and none is about to bring others: the newest are lost for good.
func (g *guard) writeOff(s *side, now time.Time) {
	c := g.c
	apart := func(id string) bool { return g.briefing.sides[id] != s.hash }
	if g.owns.followers.Load().members < s.all || slices.ContainsFunc(c.view.Holders, apart) {
		return
	}
	coming, some := c.held(now), false
	recent := c.clock.Now().Mono - int64(mandateWithin) // news can come before the cut that it is of is noticed
	for p := range g.allotted(c.view.Self).all() {
		if l := &g.lineage[p]; g.outdated(p) && c.table.Has(p) && !coming[p] && l.heard < recent {
			g.recover(p)
			g.merged(p, l.newest)
			some = true
		}
	}
	if some {
		c.notify()
	}
}
