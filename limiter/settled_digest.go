package limiter

import (
	"cmp"
	"slices"
	"sort"

	"github.com/murmurate/murmurate/internal/invariants"
)

// digest stands for a settled receipt in 12 bytes: 32 bits of its key, and a 64-bit hash of its ID.
type digest struct {
	key       keyPrefix
	high, low uint32
}

// keyPrefix is the upper half of a Subject.Point. It is enough to find the partition.
type keyPrefix uint32

func prefixOf(lo uint64) keyPrefix { return keyPrefix(pointOf(lo) >> 32) }

// lo returns a Subject.Lo that has the prefix.
func (k keyPrefix) lo() uint64 {
	const inverseOfPoint = 0xf1de83e19937733d // undoes the multiplication in pointOf
	return (uint64(k) << 32) * inverseOfPoint
}

// digestMarker is the Hi of a ReceiptID whose Lo is the hash of a digest. An encoded state has digests
// in that form. It can also have whole IDs: those of recent changes, and those that release 0.6 or earlier has stored.
const digestMarker = 0x9d1f_6c0b_52e7_a843

func digestOf(id ReceiptID, lo uint64) digest {
	hash := id.Lo
	if id.Hi != digestMarker {
		hash = mix64(mix64(id.Hi) ^ id.Lo)
	}
	return digest{key: prefixOf(lo), high: uint32(hash >> 32), low: uint32(hash)}
}

func (d digest) hash() uint64 { return uint64(d.high)<<32 | uint64(d.low) }

func (d digest) compare(other digest) int {
	if d.key != other.key {
		return cmp.Compare(d.key, other.key)
	}
	return cmp.Compare(d.hash(), other.hash())
}

const (
	// maxDigestBlock bounds how many digests an insertion moves.
	maxDigestBlock = 256
	// digestBlockGrowth is how much room a full block gains. Doubling would waste a third of the memory.
	digestBlockGrowth = 8
)

// digestSet is a sorted list of digests, divided into blocks.
//
// Invariants:
//   - Each block has at least one digest, and fewer than maxDigestBlock.
//   - The digests are in order, within each block and from one block to the next.
type digestSet struct {
	blocks [][]digest
	len    int
}

// find returns where d is or belongs. The set must not be empty.
func (s *digestSet) find(d digest) (block, at int, found bool) {
	// d belongs in the first block whose successor begins after it, or else in the last.
	block = sort.Search(len(s.blocks)-1, func(i int) bool { return d.compare(s.blocks[i+1][0]) < 0 })
	at, found = slices.BinarySearchFunc(s.blocks[block], d, digest.compare)
	return block, at, found
}

func (s *digestSet) contains(d digest) (found bool) {
	if s.len > 0 {
		_, _, found = s.find(d)
	}
	return found
}

// add inserts a digest that the set lacks.
func (s *digestSet) add(d digest) {
	s.len++
	if s.len == 1 {
		s.blocks = [][]digest{{d}}
		return
	}

	i, at, _ := s.find(d)
	block := s.blocks[i]
	if len(block) == cap(block) {
		larger := slices.Grow([]digest(nil), len(block)+digestBlockGrowth)
		larger = append(larger, block...)
		block = larger
	}
	block = slices.Insert(block, at, d)
	s.blocks[i] = block

	if len(block) == maxDigestBlock {
		const half = maxDigestBlock / 2
		s.blocks = slices.Replace(s.blocks, i, i+1, slices.Clone(block[:half]), slices.Clone(block[half:]))
	}
	if invariants.Enabled {
		s.checkInvariants(i)
	}
}

// runs yields all digests, in runs that have one key. A key can have several runs.
func (s *digestSet) runs(yield func(keyPrefix, []digest) bool) {
	for _, rest := range s.blocks {
		for len(rest) > 0 {
			key := rest[0].key
			n := sort.Search(len(rest), func(i int) bool { return rest[i].key != key })
			if !yield(key, rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// discard removes the digests of the subjects that match selects.
func (s *digestSet) discard(match func(lo uint64) bool) {
	for i, block := range s.blocks {
		kept := slices.DeleteFunc(block, func(d digest) bool { return match(d.key.lo()) })
		if len(kept) < len(block) {
			s.len -= len(block) - len(kept)
			s.blocks[i] = slices.Clone(kept) // to free the memory of the removed digests
		}
	}
	s.blocks = slices.DeleteFunc(s.blocks, func(block []digest) bool { return len(block) == 0 })
}
