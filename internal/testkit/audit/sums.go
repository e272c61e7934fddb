package audit

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// vector holds an amount for each of the accounts that are being compared.
type vector []int64

// maxDeadEnds bounds the search for a sum, which takes exponential time at worst.
const maxDeadEnds = 1 << 23

// sums is the set of totals that result from choosing one contribution of each call.
type sums struct {
	certain vector
	doubts  [][]vector
	// least[i] and most[i] bound what doubts[i:] can add.
	least, most []vector
	deadEnds    map[string]bool
}

func newSums(width int, calls [][]vector) *sums {
	s := &sums{certain: make(vector, width), deadEnds: make(map[string]bool)}
	for _, ways := range calls {
		if len(ways) > 1 {
			s.doubts = append(s.doubts, ways)
			continue
		}
		for i, amount := range ways[0] {
			s.certain[i] += amount
		}
	}
	// With the large amounts first, the bounds end a wrong branch early.
	slices.SortStableFunc(s.doubts, func(a, b []vector) int {
		return slices.Compare(b[len(b)-1], a[len(a)-1])
	})
	s.least = s.bounds(slices.MinFunc)
	s.most = s.bounds(slices.MaxFunc)
	return s
}

func (s *sums) bounds(pick func([]vector, func(a, b vector) int) vector) []vector {
	bounds := make([]vector, len(s.doubts)+1)
	bounds[len(s.doubts)] = make(vector, len(s.certain))
	for d, ways := range slices.Backward(s.doubts) {
		bounds[d] = slices.Clone(bounds[d+1])
		for i := range s.certain {
			extreme := pick(ways, func(a, b vector) int { return cmp.Compare(a[i], b[i]) })
			bounds[d][i] += extreme[i]
		}
	}
	return bounds
}

func (s *sums) contains(total vector) bool {
	return s.reaches(0, total.minus(s.certain))
}

func (s *sums) gaveUp() bool {
	return len(s.deadEnds) >= maxDeadEnds
}

// reaches reports whether doubts[next:] can add up to rest.
func (s *sums) reaches(next int, rest vector) bool {
	state := binary.AppendVarint(nil, int64(next))
	for i, amount := range rest {
		if amount < s.least[next][i] || amount > s.most[next][i] {
			return false
		}
		state = binary.AppendVarint(state, amount)
	}
	if next == len(s.doubts) {
		return true
	}
	if s.deadEnds[string(state)] || s.gaveUp() {
		return false
	}
	for _, way := range s.doubts[next] {
		if s.reaches(next+1, rest.minus(way)) {
			return true
		}
	}
	s.deadEnds[string(state)] = true
	return false
}

func (v vector) minus(other vector) vector {
	result := slices.Clone(v)
	for i, amount := range other {
		result[i] -= amount
	}
	return result
}
