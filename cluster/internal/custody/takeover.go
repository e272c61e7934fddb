package custody

import (
	"time"

	"github.com/murmurate/murmurate/ring"
)

// takeOverTime bounds how long everybody else waits while copies are taken over. The
// rest follows at the next look.
const takeOverTime = 10 * time.Millisecond

// takeOver goes on for lost owners from the copies of their counters, if this node
// is the one to act for them and has a mandate.
func (g *guard) takeOver(s *side) {
	c := g.c
	if c.clock.Now().Mono >= g.acts.until.Load() {
		return
	}
	var taken []int
	for p := range g.copied {
		if s.ring.Owner(p) == s.self && !s.has(c.ownerOf(p)) && g.bringer(p) == "" && !c.table.Has(p) {
			taken = append(taken, p)
		}
	}
	if len(taken) > 0 {
		g.act(taken) // before they are open: this node is not their owner
		began := time.Now()
		for _, p := range taken {
			if g.adopt(p); time.Since(began) >= takeOverTime {
				break
			}
		}
		c.rouse() // to look when those members are back
		c.notify()
		c.log.Info("acting for members out of reach", "partitions", len(taken), "members", len(s.members), "of", s.all)
	}
}

// act notes which of these partitions, which are here now, are so because their owner
// is lost.
func (g *guard) act(taken []int) {
	if g == nil {
		return
	}
	for _, p := range taken {
		g.standing[p].acting.Store(g.c.ownerOf(p) != g.c.view.Self)
	}
}

// stayOn has this node act for an owner to which it cannot bring partitions, as to one that has
// joined behind a cut. Members that reach that one follow it for those, and not this node.
func (g *guard) stayOn(s *side, now time.Time) {
	c := g.c
	if min(now.Sub(s.since), now.Sub(c.since)) < lostPatience {
		return
	}
	for p := range g.allotted(c.view.Self).all() {
		if c.table.Has(p) && !g.actsFor(p) && c.ownerOf(p) != c.view.Self {
			g.standing[p].acting.Store(true)
		}
	}
}

// bringer is the member that has written the copy of a partition and is there, so that
// it brings this node the partition itself if that is to have it; empty if there is
// none. One that has restarted since has nothing to bring.
func (g *guard) bringer(p int) string {
	if g == nil {
		return ""
	}
	s := g.side.Load()
	if of, copied := g.copied[p]; copied && s != nil && s.has(of.id) && !g.orphans[p] {
		return of.id
	}
	return ""
}

// adopt makes the copy of a partition the partition.
func (g *guard) adopt(p int) {
	generation := g.lineage[p].copied
	state := g.drop(p)
	if err := g.c.table.Deposit(g.c.clock.Now(), p, state); err != nil {
		g.c.log.Error("the copy of a partition cannot be read", "partition", p, "error", err)
	}
	g.merged(p, generation)
}

// actsFor reports whether the partition is here because its owner is lost.
func (g *guard) actsFor(p int) bool { return g != nil && g.standing[p].acting.Load() }

// retire notes that this node has not got a partition any more.
func (g *guard) retire(p int) { g.standing[p].acting.Store(false) }

// actorFor is the member that decides for a partition: its owner, or if that is lost to
// this node who acts for it.
func (g *guard) actorFor(owner string, partition int) string {
	if g == nil {
		return owner
	}
	s := g.side.Load()
	if s == nil || s.whole() || s.has(owner) {
		return owner
	}
	if i := s.ring.Owner(partition); i >= 0 {
		return s.ring.Members()[i]
	}
	return owner
}

// allotted is the partitions that a member is to have now. The caller holds mu, and does not
// change the set.
func (g *guard) allotted(id string) *partitionSet {
	if g.allotment == nil {
		g.allotment = make(map[string]*partitionSet)
		for p := range ring.Partitions {
			keeper := g.c.keeperOf(p)
			if g.allotment[keeper] == nil {
				g.allotment[keeper] = new(partitionSet)
			}
			g.allotment[keeper].add(p)
		}
	}
	if set := g.allotment[id]; set != nil {
		return set
	}
	return new(partitionSet)
}
