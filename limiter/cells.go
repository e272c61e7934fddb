package limiter

import (
	"math/bits"
	"slices"
	"unsafe"

	"github.com/murmurate/murmurate/internal/invariants"
)

// cellKey is a subject's fingerprint combined with a limit's tag. The fingerprint is keyed,
// so a client cannot construct a collision.
type cellKey struct{ hi, lo uint64 }

// cellKeyOf returns the key of the subject's counter for the limit with the given tag.
func cellKeyOf(s Subject, tag uint64) cellKey { return cellKey{hi: s.Hi ^ tag, lo: s.Lo} }

// hash returns a hash that is well distributed even for sequential keys, as in tests.
func (id cellKey) hash() uint64 {
	hi, lo := bits.Mul64(id.hi^0x9e3779b97f4a7c15, id.lo^0xd1b54a32d192ed03)
	return hi ^ lo
}

// cell stores one counter or cooldown in 48 bytes, without pointers.
type cell struct {
	id      cellKey
	state   state
	expires tick
	kind    Algorithm // the algorithm and the rank; see rank.go
	flags   cellFlags
	pace    pace // buckets only
}

type cellFlags uint8

// All flags except dirty and pinned are stored and replicated, and must not change. The two highest
// bits are cohortFlags.
const (
	// originFlags hold the cell's Origin.
	originFlags cellFlags = 3
	// lowered is set if the latest check of a bucket saw only a part of its debt.
	lowered cellFlags = 1 << 2
	// raised is set if the latest check of a bucket had a count above its pace.
	raised cellFlags = 1 << 3
	// dirty is set while the cell is among the shard's changes.
	dirty cellFlags = 1 << 4
	// pinned is set if the ledger stores and replicates the counter; see pinned.go.
	pinned cellFlags = 1 << 5
)

// counter returns the key of the counter in e.
func (e *cell) counter() counterKey { return counterKey{cellKey: e.id, algorithm: e.algorithm()} }

// unused reports whether the counter records no usage and no reported threshold.
func (e *cell) unused() bool {
	switch e.algorithm() {
	case SlidingWindow:
		w := slidingStateOf(e.state)
		return w.current|w.previous == 0
	case FixedWindow, Quota:
		w := windowStateOf(e.state)
		return w.used == 0 && unpackReports(w.reports).highest == 0
	case SlidingLog:
		return logUnitsOf(e.state) == 0
	case TokenBucket, LeakyBucket:
		b := bucketOf(e.state)
		return b.spent|b.fraction == 0
	case Concurrency: // has no cell
	}
	cooldown := cooldownStateOf(e.state)
	return cooldown.began == 0 && cooldown.longest == 0
}

// cells is an open-addressing hash table in the manner of the Swiss tables:
// a control byte for each cell says whether it is empty, deleted, or full
// with seven bits of its hash, and a search compares the eight control bytes
// of a group at once. Groups are probed one after another, from the one that
// the hash points to until one has an empty cell. The number of groups need
// not be a power of two, so the table can grow in small steps.
//
// The zero value is an empty table without room.
//
// Invariants:
//   - entries has groupSize cells for each word of control.
//   - 0 <= live <= filled.
//   - At most 7/8 of the cells are filled. So some group has an empty cell, and every search ends.
type cells struct {
	// control has one word for each group. In a table that forgets, its spare capacity has as many
	// again, with the account.place of each cell. Another slice would cost each take a cache line of the shard.
	control []uint64
	entries []cell // groupSize for each group
	live    int32  // full cells
	filled  int32  // full and deleted cells
}

const (
	groupSize = 8

	controlEmpty   = 0
	controlDeleted = 1
	controlFull    = 0x80 // or'ed with 7 bits of the hash

	everyByte = 0x0101010101010101 // multiplying a byte by this copies it to all bytes of a word
	everyHigh = 0x8080808080808080 // the controlFull bit of each byte
)

// A table is rebuilt when 7/8 of its cells are filled, to a size at which 10/13 are. With the space
// that the allocator adds, it grows by about a fifth. At 49 bytes per cell, or 50 in a table that
// forgets, a key takes 56 to 75 bytes.
const (
	maxFilledPerGroup = groupSize * 7 / 8
	roomNumerator     = 13
	roomDenominator   = 10
	doublesUpTo       = 96 // cells
)

// controlByte returns the control byte of a full cell. It avoids the high bits of hash,
// which select the group.
func controlByte(hash uint64) uint64 { return controlFull | hash>>20&0x7f }

// home returns the group where the search for a hash begins.
func (s *cells) home(hash uint64) int { return homeGroup(hash, len(s.control)) }

// homeGroup maps a hash to a group index below groups.
func homeGroup(hash uint64, groups int) int {
	hi, _ := bits.Mul64(hash, uint64(groups))
	return int(hi)
}

// preferredHalf returns the half of a group, 0 or 1, that insert tries first. This lets
// most cells be prefetched before their control word is loaded.
func preferredHalf(hash uint64) int { return int(hash >> 19 & 1) }

// len returns the number of cells, full or not.
func (s *cells) len() int { return len(s.entries) }

// at returns the cell at index i. The pointer is valid until the table is rebuilt.
func (s *cells) at(i int) *cell { return &s.entries[i] }

// find returns the index of a counter, or -1.
func (s *cells) find(id cellKey, a Algorithm) int {
	if len(s.control) == 0 {
		return -1
	}

	hash := id.hash()
	pattern := controlByte(hash) * everyByte
	for g := s.home(hash); ; {
		word := s.control[g]
		// Matching control bytes become 0. A borrow can cause a false match in the next
		// byte, which the key comparison rejects.
		differ := word ^ pattern
		for match := (differ - everyByte) &^ differ & everyHigh; match != 0; match &= match - 1 {
			i := g*groupSize + bits.TrailingZeros64(match)/8
			if e := &s.entries[i]; e.id == id && e.algorithm() == a {
				return i
			}
		}

		// insert passes over a group only if it is full, so the key is in no later group.
		if hasEmpty(word) {
			return -1
		}

		g++
		if g == len(s.control) {
			g = 0
		}
	}
}

// hasEmpty reports whether a control word has an empty cell.
func hasEmpty(word uint64) bool { return (word-everyByte)&^word&everyHigh != 0 }

// hasRoom reports whether n more counters fit without a rebuild.
func (s *cells) hasRoom(n int) bool { return int(s.filled)+n <= len(s.control)*maxFilledPerGroup }

// insert adds a counter and returns its index. The counter must be absent, and there must be room.
func (s *cells) insert(id cellKey, a Algorithm) int {
	hash := id.hash()
	g := s.home(hash)
	for s.control[g]&everyHigh == everyHigh { // all cells of the group are full
		g++
		if g == len(s.control) {
			g = 0
		}
	}

	// Take the group's first free cell, starting at the preferred half and wrapping around.
	first := preferredHalf(hash) * groupSize / 2
	free := bits.RotateLeft64(^s.control[g]&everyHigh, -8*first)
	place := (first + bits.TrailingZeros64(free)/8) % groupSize
	i := g*groupSize + place

	if s.controlAt(i) == controlEmpty { // a deleted cell already counts as filled
		s.filled++
	}
	s.live++
	s.setControl(i, controlByte(hash))
	s.entries[i] = cell{id: id, kind: a}

	if invariants.Enabled {
		s.checkInvariants()
	}
	return i
}

// remove deletes the counter at i. It leaves a tombstone if the group has ever been full,
// because lookups may need to probe past it.
func (s *cells) remove(i int) {
	s.live--
	if hasEmpty(s.control[i/groupSize]) {
		s.setControl(i, controlEmpty)
		s.filled--
	} else {
		s.setControl(i, controlDeleted)
	}
}

// full reports whether there is a counter at i.
func (s *cells) full(i int) bool { return s.controlAt(i) >= controlFull }

// controlAt returns the control byte of cell i.
func (s *cells) controlAt(i int) uint64 {
	return s.control[i/groupSize] >> (i % groupSize * 8) & 0xff
}

// setControl sets the control byte of cell i.
func (s *cells) setControl(i int, b uint64) { setByte(s.control, i, b) }

// setByte sets the byte of cell i in words, which has one word for each group.
func setByte(words []uint64, i int, b uint64) {
	shift := i % groupSize * 8
	word := &words[i/groupSize]
	*word = *word&^(0xff<<shift) | b<<shift
}

// indexOf returns the index of e, which must point into s.
func (s *cells) indexOf(e *cell) int {
	offset := addressOf(e) - addressOf(&s.entries[0])
	return int(offset / unsafe.Sizeof(*e))
}

// places returns a byte for each cell, in words. It is empty in a table that does not forget.
func (s *cells) places() []uint64 { return s.control[len(s.control):cap(s.control)] }

// place returns the account.place of cell i.
func (s *cells) place(i int) uint8 {
	places := s.places()
	if len(places) == 0 {
		return unknownGroup
	}
	return uint8(places[i/groupSize] >> (i % groupSize * 8))
}

// setPlace sets the account.place of cell i, if s stores places.
func (s *cells) setPlace(i int, place uint8) {
	if places := s.places(); len(places) > 0 {
		setByte(places, i, uint64(place))
	}
}

// rebuilt returns a copy of s that is sized for its counters and n more.
func (s *cells) rebuilt(n int, withPlaces bool) cells {
	live := int(s.live)
	if live+n == 0 {
		return cells{}
	}

	// A small table doubles, because its rebuilds would be frequent and its spare cells take little memory.
	doubled := min(2*(live+n), doublesUpTo)
	wanted := max((live+n)*roomNumerator/roomDenominator, doubled)
	groups := wanted/groupSize + 1

	// The allocator rounds the size up. Using that space postpones the next rebuild.
	entries := slices.Grow([]cell(nil), groups*groupSize)
	most := max((live+n)*10/7, doubled) // sweeps would scan a sparser table for too long
	groups = min(cap(entries)/groupSize, most/groupSize+1)

	words := groups
	if withPlaces {
		words *= 2
	}

	fresh := cells{control: make([]uint64, groups, words), entries: entries[:groups*groupSize]}
	for i := range s.entries {
		if s.full(i) {
			old := &s.entries[i]
			at := fresh.insert(old.id, old.algorithm())
			fresh.entries[at] = *old
			fresh.setPlace(at, s.place(i))
		}
	}
	return fresh
}

// sparse reports whether most of the memory is unused. The bound is far
// below the load of a rebuilt table, so that a table does not shrink and grow in turn.
func (s *cells) sparse() bool {
	return len(s.control) > 1 && int(s.live) < s.len()/3
}
