package membership

import (
	"slices"
	"strings"

	"github.com/murmurate/murmurate/cluster"
)

// bootSet holds boots by name and by member ID. Every node of a fleet handles every join, so a
// change must not sort, index or scan the whole set again.
type bootSet struct {
	sorted []*boot // by name
	byID   map[string][]*boot
	// clients counts the IDs that a client represents.
	clients int
	// yielded counts those of them that run, and are clients only because they have no disk.
	yielded int
	// ownerIDs holds the IDs that have a boot in the owner role.
	ownerIDs map[string]bool
	// notes holds the note of each ID, unless it is blank.
	notes map[string]string
	// snapshot is the result of all, or nil after a change.
	snapshot []boot
}

func newBootSet() bootSet {
	return bootSet{
		byID:     make(map[string][]*boot),
		ownerIDs: make(map[string]bool),
		notes:    make(map[string]string),
	}
}

func (s *bootSet) search(name string) (int, bool) {
	return slices.BinarySearchFunc(s.sorted, name, func(b *boot, name string) int { return strings.Compare(b.name, name) })
}

// put adds b, in place of any boot with its name.
func (s *bootSet) put(b boot) {
	s.remove(b.name)
	i, _ := s.search(b.name)
	s.sorted = slices.Insert(s.sorted, i, &b)
	s.setBoots(b.ID, append(s.byID[b.ID], &b))
}

// remove removes the boot with that name, and returns it.
func (s *bootSet) remove(name string) (boot, bool) {
	i, found := s.search(name)
	if !found {
		return boot{}, false
	}
	b := s.sorted[i]
	s.sorted = slices.Delete(s.sorted, i, i+1)
	others := slices.DeleteFunc(slices.Clone(s.byID[b.ID]), func(other *boot) bool { return other == b })
	s.setBoots(b.ID, others)
	return *b, true
}

// setBoots replaces the boots of one ID.
func (s *bootSet) setBoots(id string, boots []*boot) {
	if representsClient(s.byID[id]) {
		s.clients--
	}
	if representsYielded(s.byID[id]) {
		s.yielded--
	}
	delete(s.byID, id)
	delete(s.ownerIDs, id)
	delete(s.notes, id)
	s.snapshot = nil
	if len(boots) == 0 {
		return
	}

	s.byID[id] = boots
	if representsClient(boots) {
		s.clients++
	}
	if representsYielded(boots) {
		s.yielded++
	}
	if slices.ContainsFunc(boots, func(b *boot) bool { return b.Role == cluster.RoleOwner }) {
		s.ownerIDs[id] = true
	}
	if note := representative(boots).note; !isBlank(note) {
		s.notes[id] = note
	}
}

// all returns the boots, sorted by name. Later changes of the set do not change the slice.
func (s *bootSet) all() []boot {
	if s.snapshot == nil {
		s.snapshot = make([]boot, len(s.sorted))
		for i, b := range s.sorted {
			s.snapshot[i] = *b
		}
	}
	return s.snapshot
}

// representative returns the boot that outranks the others of its ID. There must be one.
func representative(boots []*boot) *boot {
	chosen := boots[0]
	for _, b := range boots[1:] {
		if b.outranks(*chosen) {
			chosen = b
		}
	}
	return chosen
}

func representsClient(boots []*boot) bool {
	return len(boots) > 0 && representative(boots).Role == cluster.RoleClient
}

func representsYielded(boots []*boot) bool {
	if !representsClient(boots) {
		return false
	}
	b := representative(boots)
	return b.outside && b.State == cluster.StateActive
}
