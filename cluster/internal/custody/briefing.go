package custody

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/ring"
)

// briefing is how far members have told each other of generations, which they do in their
// reports.
type briefing struct {
	// edition counts what the couriers had to report anew. due is set if there is more, which
	// can wait for the next look at the members.
	edition uint64
	due     bool
	// sided is the edition with which this node came to its side, and raised the first that has
	// all generations that it has begun while it was shaken.
	sided, raised uint64
	// shaken is until when, of Instant.Mono, it is so although all are back.
	shaken atomic.Int64
	// sides says of the members in touch on which side they were when they last reported.
	sides map[string]uint64
	// paid are the partitions on which this node has given up its lien, until all have had a
	// report since: what it has spent of their parts is in the newest generation, and in no other.
	paid partitionSet
}

// edition changes whenever there is something else to report: with the epoch, the side
// that this node is on, and generations. Never 0.
func (g *guard) edition(v *base.View) uint64 {
	if g == nil {
		return v.Epoch
	}
	return g.briefing.edition
}

// publish has the couriers report anew.
func (g *guard) publish() {
	g.briefing.edition++
	g.briefing.due = false
	g.c.rouse()
}

// announce tells all of the generations that a standby has been brought. Before that nobody
// could go on with them.
func (g *guard) announce(generations map[int]uint64) {
	if len(generations) == 0 {
		return
	}
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	b, now := &g.briefing, g.c.clock.Now()
	for p, generation := range generations {
		g.hear(p, generation, now)
		b.due = b.due || generation > 0 && generation == g.lineage[p].newest
	}
	if b.due && g.shaken() { // checks wait for that
		g.publish()
		b.raised = b.edition
	}
}

// shakenFor is how long it may take, when members are back, until others are the standbys and
// the former ones have dropped their copies.
const shakenFor = 2 * time.Second

// shaken reports whether members are lost, or were a moment ago. It needs no lock.
func (g *guard) shaken() bool {
	s := g.side.Load()
	return s != nil && !s.whole() || g.c.clock.Now().Mono < g.briefing.shaken.Load()
}

// knows reports whether a member has the report of that edition, or a later one.
func (g *guard) knows(id string, edition uint64) bool {
	k := g.c.couriers[id]
	return k != nil && k.told >= edition
}

// withholds reports whether this node may know of generations that a member does not, because it
// has not reported to it since it came to this side. Of two members neither can tell of a third.
func (g *guard) withholds(member string) bool {
	return g.side.Load().all > 2 && !g.knows(member, g.briefing.sided)
}

// debrief reports what is due, and forgets what all have been told.
func (g *guard) debrief(s *side) {
	b := &g.briefing
	untold := func(id string) bool { return id != g.c.view.Self && !g.knows(id, b.edition) }
	switch {
	case b.due:
		g.publish()
	case s.whole() && !b.paid.empty() && !slices.ContainsFunc(s.members, untold):
		b.paid = partitionSet{}
	}
}

// brief adds to the report for a member the generations of the partitions that this node has or
// has paid to, and of those for which it follows the member. It passes on no others: a copy that
// is behind still tells what is left of the parts of those who were left behind with it.
func (g *guard) brief(to string, report *parcel) {
	if g == nil || g.side.Load() == nil {
		return
	}
	binary.BigEndian.PutUint64(report.id[:], g.side.Load().hash)
	report.set = g.wanted
	theirs := g.briefing.paid
	theirs.addAll(g.allotted(to))
	for p := range ring.Partitions {
		if newest := g.lineage[p].newest; newest > 0 && (g.c.table.Has(p) || theirs.has(p)) {
			report.stamp(p, newest)
		}
	}
}

// briefed takes in that part of a member's report.
func (g *guard) briefed(from string, report *parcel) {
	if g == nil {
		return
	}
	if slices.Contains(g.c.view.Holders, from) {
		g.briefing.sides[from] = binary.BigEndian.Uint64(report.id[:])
	}
	now := g.c.clock.Now()
	for p, generation := range report.generations {
		if g.hear(p, generation, now) {
			g.passOn(p, from)
		}
	}
	g.offer(from, &report.set)
}

// passOn has whoever is to have a partition told what a member has said of it: the two may not be
// in touch.
func (g *guard) passOn(p int, from string) {
	if keeper := g.c.keeperOf(p); keeper != from && keeper != g.c.view.Self {
		g.briefing.due = true
	}
}
