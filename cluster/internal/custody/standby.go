package custody

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// source is whose partition a copy is of.
type source struct {
	id   string
	boot uint64 // the incarnation
}

// copy takes in what a member writes of its partitions. The caller holds mu.
func (g *guard) copy(from string, p *parcel) byte {
	now := g.c.clock.Now()
	boot, placed := g.c.view.Incarnations[from]
	for i, partition := range p.partitions {
		if ahead := i + limiter.PrefetchDistance; ahead < len(p.states) {
			g.Copies.PrefetchChanges(p.states[ahead])
		}
		before, of := g.copied[partition], source{from, boot}
		if !placed && before.id == from { // it is leaving
			of = before
		}
		if before != of && !p.marked[partition] {
			return answerOtherEpoch // the copy that this belongs to is not here
		}
		if p.marked[partition] && !g.replace(from, partition, p.generations[partition], now) {
			continue
		}
		if err := g.Copies.Update(now, partition, p.states[i]); err != nil {
			g.c.log.Error("the copy of a member's counters cannot be read", "member", from, "partition", partition, "error", err)
			return answerMalformed
		}
		if before != of {
			g.copied[partition] = of
		}
		g.orphans[partition] = false
	}
	return answerTaken
}

// replace notes that the copy of a partition is of another generation from now on, unless the one
// that is here is newer. Then its writer has been left behind, and is told so.
func (g *guard) replace(writer string, p int, generation uint64, now limiter.Instant) bool {
	if generation < g.lineage[p].copied {
		g.briefing.due = true
		return false
	}
	g.lineage[p].copied = generation
	if g.hear(p, generation, now) {
		g.passOn(p, writer)
	}
	return true
}

// orphan notes that another member needs copies, because the one that has written them is
// lost before it has brought that one the partitions, or copies of them.
func (g *guard) orphan(s *side, now time.Time) {
	// That one who is leaving is lost makes no other side.
	leavers := len(g.c.view.Holders) >= s.all
	if !leavers && (s.whole() || s == g.sifted.on && now.Sub(g.sifted.at) < copyAgain) {
		return
	}
	g.sifted.on, g.sifted.at = s, now
	lost, any := make(map[source]bool), false
	for p, of := range g.copied {
		keeper := g.c.keeperOf(p)
		if keeper == of.id || keeper == g.c.view.Self || g.orphans[p] {
			continue
		}
		gone, known := lost[of]
		if !known {
			gone = !g.c.view.Reaches(of.id) && !g.Heard(of.id, of.boot)
			lost[of] = gone
		}
		g.orphans[p], any = gone, any || gone
	}
	if any {
		g.c.rouse()
		g.c.notify()
	}
}

// hasCopy reports whether this node has the copy of a partition that the member has
// written.
func (g *guard) hasCopy(p int, from string) bool { return g != nil && g.copied[p].id == from }

// recover makes the copy of one of this node's partitions the partition, and reports
// whether there is one. Whoever has written it was to bring the partition, and is lost.
func (g *guard) recover(p int) bool {
	if _, copied := g.copied[p]; !copied {
		return false
	}
	g.adopt(p)
	return true
}

// keep drops the copies that a member has made and does not list, because it writes
// them to another one by now, or has not got the partitions any more. The answer says
// whether those that it lists are here, or outdated.
func (g *guard) keep(from string, list *parcel) byte {
	kept, answer := new(partitions), answerTaken
	for _, p := range list.partitions {
		if kept[p] = true; !g.hasCopy(p, from) && list.generations[p] >= g.lineage[p].newest {
			answer = answerLacks
		}
	}
	for p, of := range g.copied {
		if of.id == from && !kept[p] && !g.orphans[p] {
			g.drop(p)
		}
	}
	return answer
}
