package custody

import (
	"iter"
	"math/bits"

	"github.com/murmurate/murmurate/ring"
)

// partitionSet is a set of partitions, as it travels: partition p is bit p%8 of byte p/8.
type partitionSet [(ring.Partitions + 7) / 8]byte

func (s *partitionSet) add(p int)      { s[p/8] |= 1 << (p % 8) }
func (s *partitionSet) has(p int) bool { return s[p/8]&(1<<(p%8)) != 0 }
func (s *partitionSet) empty() bool    { return *s == partitionSet{} }

// addAll adds the partitions of t.
func (s *partitionSet) addAll(t *partitionSet) {
	for i := range s {
		s[i] |= t[i]
	}
}

// and is the partitions that are in t, too.
func (s *partitionSet) and(t *partitionSet) (both partitionSet) {
	for i := range s {
		both[i] = s[i] & t[i]
	}
	return both
}

// all yields the partitions, ascending.
func (s *partitionSet) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, b := range s {
			for ; b != 0; b &= b - 1 {
				if p := i*8 + bits.TrailingZeros8(b); p >= ring.Partitions || !yield(p) {
					return
				}
			}
		}
	}
}

// bytes is the set without the zeros at its end. Copied into an empty one it is the set again.
func (s *partitionSet) bytes() []byte {
	if s.empty() {
		return nil
	}
	n := len(s)
	for s[n-1] == 0 {
		n--
	}
	return s[:n]
}
