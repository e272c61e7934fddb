package custody

import (
	"encoding/binary"
	"maps"
	"time"
)

// What a node spends by the parts of its followers, without a mandate or without the counters,
// is known to it alone until it has paid. Should one of them follow somebody else by then, its
// part would be spent twice. So the node first takes a lien on their parts of those partitions,
// and gives it up when it owes nothing of them. Members tell whomever they follow which of
// their parts others have a lien on.

// mandateWithin is how long it may take to have a mandate and the counters, on a side that is
// large enough. No liens are taken for so short a time.
const mandateWithin = 300 * time.Millisecond

// lien is the partitions of which a node may spend the parts of others, or has.
type lien struct {
	partitions partitionSet
	// number orders those of one node within an epoch.
	number uint64
}

// draw brings this node's lien up to date.
func (g *guard) draw(s *side, now time.Time) {
	c, at := g.c, g.c.clock.Now()
	var needed partitionSet
	if !s.whole() || !g.governs() || g.behind {
		lapse := time.Duration(at.Mono - g.owns.until.Load())
		patient := 2*len(s.members) > s.all && (now.Sub(s.since) < mandateWithin || lapse >= 0 && lapse < mandateWithin)
		for p := range g.allotted(c.view.Self).all() {
			decides := c.table.Has(p) && g.rules(at, p) && !g.outdated(p) && !g.mandateFor(p).presumed.Load()
			if !decides && (!patient || g.lien.partitions.has(p)) {
				needed.add(p)
			}
		}
	}
	if needed == g.lien.partitions {
		return
	}
	for p := range g.Debts {
		if g.lien.partitions.has(p) {
			needed.add(p)
		}
	}
	if needed == g.lien.partitions {
		return
	}
	for p := range g.lien.partitions.all() {
		if !needed.has(p) {
			g.briefing.paid.add(p)
			g.briefing.due = true
		}
	}
	g.lien = lien{needed, g.lien.number + 1}
	for _, words := range []map[string]allegiance{g.loyal, g.vows} {
		for id, word := range words {
			word.granted.partitions = word.granted.partitions.and(&needed)
			words[id] = word
		}
	}
}

// attach adds the lien to a request to be followed.
func (l *lien) attach(request *parcel) {
	request.set = l.partitions
	binary.BigEndian.PutUint64(request.id[8:], l.number)
}

// grant notes the lien of a member that this node follows, on the partitions for which it does.
func (g *guard) grant(to string, request *parcel) {
	before, number := g.liens[to], binary.BigEndian.Uint64(request.id[8:])
	if number < before.number {
		return
	}
	before.partitions.addAll(g.allotted(to))
	g.liens[to] = lien{before.partitions.and(&request.set), number}
}

// encumbered is the partitions on this node's part of which others than the member have a lien.
func (g *guard) encumbered(member string) (set partitionSet) {
	for id, l := range g.liens {
		if id != member && !l.partitions.empty() {
			set.addAll(&l.partitions)
		}
	}
	return set
}

// carryLiens takes the liens into a new epoch, in which members may have restarted or be gone.
func (g *guard) carryLiens() {
	maps.DeleteFunc(g.liens, func(id string, _ lien) bool { return g.c.view.Ring.Index(id) < 0 })
	for id, l := range g.liens {
		g.liens[id] = lien{partitions: l.partitions}
	}
}
