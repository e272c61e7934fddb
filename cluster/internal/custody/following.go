package custody

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
)

// following is the members that follow one authority, itself included. Once counted it does not
// change.
type following struct {
	members int
	first   bool // the one with the smallest id is among them
	own     pledge
	others  []follower
}

type follower struct {
	id string
	pledge
}

// pledge is what one member's part of the limits is worth to the node that it follows.
type pledge struct {
	// clear: the member has no counters that this node is to have.
	clear bool
	// granted is that node's lien on it.
	granted lien
	// encumbered are the partitions of which the member or others may have spent it, before since.
	encumbered partitionSet
	since      limiter.Instant
}

// encumber notes on which partitions others have a lien by now.
func (w *pledge) encumber(set *partitionSet, now limiter.Instant) {
	if set.and(&w.encumbered) != *set {
		w.since = now
	}
	w.encumbered = *set
}

// free reports whether nothing that others may have spent of the part counts against call.
func (w *pledge) free(p int, call *limiter.Call, now limiter.Instant) bool {
	return !w.encumbered.has(p) || outlived(call, w.since, now) && !base.HasSlots(call) // which can be renewed for any time
}

// outlived reports whether the limits of call have forgotten by now whatever was spent until then.
func outlived(call *limiter.Call, then, now limiter.Instant) bool {
	return !slices.ContainsFunc(call.Charges, func(c limiter.Charge) bool {
		return c.Limit.UsedUp(then, now, 0).Remaining < c.Limit.Capacity()
	})
}

// alone is this node without followers.
func (g *guard) alone(s *side) *following {
	f := &following{own: g.pledge, others: make([]follower, 0, max(len(s.members)-1, 0))}
	if s.has(g.c.view.Self) {
		f.members, f.first = 1, g.c.view.Self == s.first
	}
	return f
}

// add counts another member of the side.
func (f *following) add(s *side, id string, w *pledge) {
	f.members++
	f.first = f.first || id == s.first
	f.others = append(f.others, follower{id, *w})
}

// parts is how many members' parts of a partition call may spend. If that is on credit, and
// not charged to the counters, only those count on which this node has a lien.
func (f *following) parts(p int, call *limiter.Call, now limiter.Instant, onCredit bool) (n int) {
	if !call.Conserve || f.own.free(p, call, now) { // any node has its own share of the others
		n = min(f.members, 1)
	}
	for i := range f.others {
		w := &f.others[i]
		if (w.clear || !call.Conserve) && (!onCredit || w.granted.partitions.has(p)) && w.free(p, call, now) {
			n++
		}
	}
	return n
}
