package custody

import (
	"slices"

	"github.com/murmurate/murmurate/ring"
)

// keptRings is how many rings are remembered: those of a member that comes and goes,
// for this node and for its standbys, and some more.
const keptRings = 16

// rings remembers the rings that were built last, because building one takes long where
// there are many members. It is not safe for concurrent use.
type rings struct{ last []*ring.Ring }

// of is the ring of these members, which are sorted.
func (r *rings) of(ids []string) (*ring.Ring, error) {
	i := slices.IndexFunc(r.last, func(known *ring.Ring) bool { return slices.Equal(known.Members(), ids) })
	if i < 0 {
		built, err := ring.Build(ids)
		if err != nil {
			return nil, err
		}
		if r.last = append(r.last, built); len(r.last) > keptRings {
			r.last = slices.Delete(r.last, 0, 1)
		}
		return built, nil
	}
	found := r.last[i]
	r.last = append(slices.Delete(r.last, i, i+1), found)
	return found, nil
}
