package custody

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/ring"
)

// guard is what this node does for members that are lost, and what it leaves to
// others while it is lost itself. Custody.mu guards what is not atomic.
type guard struct {
	StandbyOptions
	c *Custody

	// side is the one that this node is on. Nil before the first look.
	side atomic.Pointer[side]
	// owns and acts are until when, of Instant.Mono, this node has a mandate as the
	// owner of partitions, and as one who acts for the lost ones.
	owns, acts mandate
	// looked is when the last look at the members began that has ended, of Instant.Mono.
	looked atomic.Int64
	// unsettled is until when, of Instant.Mono, cuts may go unnoticed that have come as another
	// one has healed.
	unsettled atomic.Int64
	// standing says of each partition whether it is here because its owner is lost, and whether
	// there are newer counters than are here. Every check reads both.
	standing [ring.Partitions]struct{ acting, outdated atomic.Bool }
	// renewing is set while this node asks anew who has its counters.
	renewing bool

	// due has room for one signal: partitions have come or gone, or members.
	due chan struct{}
	// stir has room for one signal: somebody has come or gone.
	stir chan struct{}
	// questions are for the scribe.
	questions chan question

	// loyal are the members that follow this node as an owner. woos is set while some
	// within reach do not.
	loyal map[string]allegiance
	woos  atomic.Bool

	// wooing counts such questions that are on their way, by session.
	wooing map[base.Peer]int

	// detains are the members of whom this node has partitions that they are to have. Nil:
	// something has changed since the last look.
	detains map[string]bool

	// vowed is whom this node follows for the sake of lost members.
	vowed vow
	// vows are those of members that follow this node for their sake.
	vows map[string]allegiance

	// lien is this node's on the parts of its followers, and liens are those of others on
	// its own. pledge is what that leaves it of its own part.
	lien   lien
	liens  map[string]lien
	pledge pledge

	lineage  [ring.Partitions]lineage
	briefing briefing
	// behind is set if partitions that are here may be outdated. wanted are those of which it
	// asks for copies.
	behind   bool
	wanted   partitionSet
	caughtUp *side // on which that was last looked at

	rings rings
	// allotment is who is to have which partitions, by this view and side. Nil: not yet looked at.
	allotment map[string]*partitionSet

	// copied says whose partitions the copies are of.
	copied map[int]source
	// orphans are the copies that their owner, which has restarted, needs.
	orphans partitions
	// sifted is on which side, and when, the copies were last looked through for those.
	sifted struct {
		on *side
		at time.Time
	}
}

// partitions is a set of them.
type partitions [ring.Partitions]bool

// mandate is until when a node may decide by the whole limit, and who follows it.
type mandate struct {
	until     atomic.Int64
	followers atomic.Pointer[following] // never nil
	// presumed is set if that is by half of the members, who take the others for dead. Those may
	// have a mandate, too.
	presumed atomic.Bool
}

func newGuard(c *Custody, o *StandbyOptions) *guard {
	if o == nil {
		return nil
	}
	g := &guard{
		StandbyOptions: *o, c: c, due: make(chan struct{}, 1), stir: make(chan struct{}, 1), questions: make(chan question),
		loyal: make(map[string]allegiance), vows: make(map[string]allegiance), copied: make(map[int]source),
		wooing: make(map[base.Peer]int), liens: make(map[string]lien), briefing: briefing{edition: 1, sides: make(map[string]uint64)},
	}
	g.owns.followers.Store(new(following))
	g.acts.followers.Store(new(following))
	return g
}

// begin starts what goes on in the background. The caller holds mu.
func (g *guard) begin() {
	g.c.running.Go(g.pulse)
	g.c.running.Go(newScribe(g).run)
}

// follow goes by the custody's new view.
func (g *guard) follow(now time.Time, newEpoch bool) {
	g.allotment = nil
	if newEpoch {
		if g.renewing {
			g.renewing = false
			g.owns.until.Store(0)
			g.owns.presumed.Store(false)
		}
		g.sort()
		g.inherit()
		g.carryLiens()
		clear(g.briefing.sides)
	}
	maps.DeleteFunc(g.loyal, func(id string, word allegiance) bool { return g.c.view.Sessions[id] != word.over })
	base.Signal(g.due)
	g.beatLocked(now)
}

// sort looks what the copies are worth in a new epoch. Those of a member that has
// restarted are what whoever is to have the partition needs, and so are those of one
// that was evicted. One that has left has handed the partition over; one that is still
// leaving may not have.
func (g *guard) sort() {
	view := g.c.view
	for p, of := range g.copied {
		boot, placed := view.Incarnations[of.id]
		switch {
		case view.Evicted[of.id] && g.c.ownerOf(p) == view.Self:
			had := g.c.table.Has(p)
			if g.adopt(p); !had {
				g.c.shelve(p) // somebody else may have acted for the member
			}
		case view.Evicted[of.id], placed && boot != of.boot:
			g.orphans[p] = true
		case !placed && !slices.Contains(view.Holders, of.id):
			g.drop(p)
		}
	}
}

// inherit notes that partitions of lost members are this node's own by now.
func (g *guard) inherit() {
	for p := range ring.Partitions {
		if g.actsFor(p) && g.c.ownerOf(p) == g.c.view.Self {
			g.retire(p)
		}
	}
}

// drop takes the copy of a partition out.
func (g *guard) drop(p int) (state []byte) {
	delete(g.copied, p)
	g.orphans[p], g.lineage[p].copied = false, 0
	return g.Copies.Withdraw(g.c.clock.Now(), p)
}

// receive takes in a parcel that is for the guard.
func (g *guard) receive(from string, p *parcel) (answer []byte) {
	switch {
	case g == nil:
		return []byte{answerMalformed}
	case p.kind == parcelFollow:
		return g.vowTo(from, p, time.Now())
	case p.kind == parcelWoo:
		return g.follows(from, p, time.Now())
	case p.kind == parcelKeeps:
		return []byte{g.keep(from, p)}
	}
	return []byte{g.copy(from, p)}
}
