package custody

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/ring"
)

// A cut or a crash parts the members into sides. Each node knows the side that it
// is on: the placed members that it is in touch with. Members on one side agree
// on who acts for those that are lost, because that follows from who is there.
type side struct {
	epoch uint64
	// members are the placed ones in touch, this node among them if it is placed,
	// ascending.
	members []string
	// all is how many are placed.
	all int
	// hash tells sides apart, within one epoch.
	hash uint64
	// ring says who would own what if only these members had a place. Nil if all
	// are there.
	ring *ring.Ring
	// self is this node's place in it, -1 if it has none.
	self int
	// first is the smallest id of all that are placed, there or not.
	first string
	since time.Time
}

// sideOf is who of v's members is there, without a ring.
func sideOf(v *base.View, there func(id string) bool, now time.Time) *side {
	placed := v.Ring.Members()
	s := &side{epoch: v.Epoch, all: len(placed), since: now}
	for _, id := range placed {
		if id == v.Self || there(id) {
			s.members = append(s.members, id)
		}
	}
	if len(placed) > 0 {
		s.first = placed[0]
	}
	h := binary.BigEndian.AppendUint64(nil, v.Epoch)
	for _, id := range s.members {
		h = append(binary.AppendUvarint(h, uint64(len(id))), id...)
	}
	s.hash = xxhash.Sum64(h)
	return s
}

// part builds the ring of a side on which somebody is missing.
func (s *side) part(known *rings, self string) (err error) {
	if len(s.members) < s.all {
		if s.ring, err = known.of(s.members); err == nil {
			s.self = s.ring.Index(self)
		}
	}
	return err
}

// same reports whether t is the same side, at another time.
func (s *side) same(t *side) bool { return s != nil && s.hash == t.hash }

// whole reports whether nobody is lost.
func (s *side) whole() bool { return s.ring == nil }

// has reports whether the member is on this side.
func (s *side) has(id string) bool {
	_, there := slices.BinarySearch(s.members, id)
	return there
}

// evenPatience is how long half of the members must have been by themselves to
// count as more than half: the other half, with the smallest id, does at once.
const evenPatience = 30 * time.Second

// prevails reports whether f is more than half of all, or counts as that. To be in touch
// with a member is not enough: it may follow another.
func (s *side) prevails(f *following, now time.Time) bool {
	alone := f.members == len(s.members) && now.Sub(s.since) >= evenPatience
	return 2*f.members > s.all || 2*f.members == s.all && (f.first || alone)
}

// presumes reports whether f, if it prevails, does so only because it has waited.
func (s *side) presumes(f *following) bool { return 2*f.members == s.all && !f.first }
