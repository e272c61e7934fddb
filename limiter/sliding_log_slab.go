package limiter

import (
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/invariants"
)

// blockEntries is the number of entries that makes a logBlock fill one cache line.
const blockEntries = 6

// logBlock holds consecutive entries of one log. It links to the log's next newer block, or
// to the next free block.
type logBlock struct {
	at    [blockEntries]int64  // Instant.Mono of the charge
	units [blockEntries]uint16 // MaxLogCount fits
	next  blockRef
}

// blockRef is the 1-based index of a block in a slab. Zero means no block.
type blockRef uint32

// logSlab stores those of a shard's sliding logs that do not fit in slots. The blocks contain no
// pointers, so the garbage collector does not scan them.
//
// Invariants:
//   - Each block is either in one log or in the free list.
//   - unused is the length of the free list.
type logSlab struct {
	blocks []logBlock
	free   blockRef // head of the list of free blocks
	unused int      // free blocks
	// eager gives a log a block with its first entry, so that no log is lone.
	eager bool
}

// callLog is the state of one sliding log: a chain of blocks from the oldest
// entry to the newest. The zero value is empty.
//
// Most keys make only one call, above all in a flood. So a log has no blocks until it gets a second
// entry. Until then it is lone: its only entry is units and loneAt.
//
// Invariants:
//   - units is the sum of the entries, and no entry is empty. A log without units is the zero value.
//   - The times of the entries strictly increase.
//   - The chain ends with newest. Each of its blocks has an entry, and there are no gaps between entries.
//   - A log has either blocks or loneAt, but not both.
type callLog struct {
	units      int64    // sum over the entries
	loneAt     int64    // time of the entry of a lone log
	oldest     blockRef // block of the oldest entry
	newest     blockRef // block of the newest entry
	first, end uint8    // index of the oldest entry, and one past the newest, in their blocks
}

// lone reports whether g has one entry and no blocks.
func (g callLog) lone() bool { return g.newest == 0 && g.units > 0 }

// loadLog unpacks a callLog from a slot's state.
func loadLog(s state) (g callLog) {
	g.units = s.a
	if s.b == 0 { // no blocks
		g.loneAt = s.c
		return g
	}
	g.oldest = blockRef(uint64(s.b) >> 32)
	g.newest = blockRef(uint32(s.b))
	g.first = uint8(s.c >> 8)
	g.end = uint8(s.c)
	return g
}

// state packs g for storage in a slot.
func (g callLog) state() state {
	if g.newest == 0 {
		return state{a: g.units, c: g.loneAt}
	}
	return state{
		a: g.units,
		b: int64(uint64(g.oldest)<<32 | uint64(g.newest)),
		c: int64(g.first)<<8 | int64(g.end),
	}
}

// needsBlock reports whether pushing an entry onto g requires a new block. g must not be empty.
func (s *logSlab) needsBlock(g callLog, at int64) bool {
	full := g.lone() || g.end == blockEntries
	return full && s.newestAt(g) != at
}

// newestAt returns the time of g's newest entry. g must not be empty.
func (s *logSlab) newestAt(g callLog) int64 {
	if g.lone() {
		return g.loneAt
	}
	return s.block(g.newest).at[g.end-1]
}

func (s *logSlab) block(h blockRef) *logBlock { return &s.blocks[h-1] }

// allocBlock returns a free block, growing the slab if necessary.
func (s *logSlab) allocBlock() blockRef {
	if h := s.free; h != 0 {
		s.free = s.block(h).next
		s.unused--
		return h
	}
	s.blocks = append(s.blocks, logBlock{})
	return blockRef(len(s.blocks))
}

// freeBlock adds a block to the free list.
func (s *logSlab) freeBlock(h blockRef) {
	s.block(h).next = s.free
	s.free = h
	s.unused++
}

// push appends units to g and returns the updated log. Charges at the same instant share an
// entry, which saturates well above MaxLogCount. units must be positive, and at must not be
// before the newest entry.
func (s *logSlab) push(g callLog, at, units int64) callLog {
	if g.newest == 0 {
		if g.units == 0 || g.loneAt == at {
			units = min(units, math.MaxUint16-g.units)
			g = callLog{units: g.units + units, loneAt: at}
			if s.eager {
				return s.moveToBlock(g)
			}
			return g
		}
		g = s.moveToBlock(g)
	}

	// An open charge finds its entry by its time, so no two entries may have the same.
	if s.newestAt(g) == at {
		entry := &s.block(g.newest).units[g.end-1]
		units = min(units, math.MaxUint16-int64(*entry))
		*entry += uint16(units)
		g.units += units
		if invariants.Enabled {
			g.checkInvariants(s)
		}
		return g
	}

	units = min(units, math.MaxUint16)
	g.units += units
	if g.end == blockEntries {
		h := s.allocBlock()
		s.block(h).next = 0
		s.block(g.newest).next = h
		g.newest = h
		g.end = 0
	}

	b := s.block(g.newest)
	b.at[g.end] = at
	b.units[g.end] = uint16(units)
	g.end++

	if invariants.Enabled {
		g.checkInvariants(s)
	}
	return g
}

// moveToBlock gives a lone log its first block.
func (s *logSlab) moveToBlock(g callLog) callLog {
	h := s.allocBlock()
	b := s.block(h)
	b.at[0] = g.loneAt
	b.units[0] = uint16(g.units)
	b.next = 0
	return callLog{units: g.units, oldest: h, newest: h, end: 1}
}

// trim drops the entries at or before the given time, and returns how many
// blocks that freed.
func (s *logSlab) trim(g callLog, upTo int64) (trimmed callLog, freed int) {
	if g.lone() && g.loneAt > upTo {
		return g, 0
	}

	for g.oldest != 0 {
		b := s.block(g.oldest)
		last := g.endIn(g.oldest)
		for g.first < last && b.at[g.first] <= upTo {
			g.units -= int64(b.units[g.first])
			g.first++
		}
		if g.first < last {
			break
		}

		next := b.next
		s.freeBlock(g.oldest)
		freed++
		g.oldest = next
		g.first = 0
	}

	if g.oldest == 0 {
		return callLog{}, freed
	}
	if invariants.Enabled {
		g.checkInvariants(s)
	}
	return g, freed
}

// keepNewest drops the oldest units of g until it has no more than the given number, which
// must be positive. It returns how many blocks that freed.
func (s *logSlab) keepNewest(g callLog, units int64) (kept callLog, freed int) {
	if g.units <= units {
		return g, 0
	}
	if g.lone() {
		g.units = units
		return g, 0
	}

	oldestKept := s.timeOfUnit(g, g.units-units+1)
	g, freed = s.trim(g, oldestKept-1)

	// The rest of the surplus is a part of the entry that is now the oldest.
	s.block(g.oldest).units[g.first] -= uint16(g.units - units)
	g.units = units

	if invariants.Enabled {
		g.checkInvariants(s)
	}
	return g, freed
}

// logPlace is the place of an entry in a log, or the end of the log if block is 0.
type logPlace struct {
	block    blockRef
	previous blockRef // the block before it in the log, or 0
	index    uint8    // within block
}

// next returns the place that follows p in g.
func (s *logSlab) next(g callLog, p logPlace) logPlace {
	p.index++
	if p.index == g.endIn(p.block) {
		return logPlace{block: s.block(p.block).next, previous: p.block}
	}
	return p
}

// seek returns the place of the first entry that is not older than at.
func (s *logSlab) seek(g callLog, at int64) logPlace {
	p := logPlace{block: g.oldest, index: g.first}

	// Skip the blocks whose last entry is too old, and then search within one block.
	for p.block != 0 && s.block(p.block).at[g.endIn(p.block)-1] < at {
		p = logPlace{block: s.block(p.block).next, previous: p.block}
	}
	for p.block != 0 && s.block(p.block).at[p.index] < at {
		p.index++
	}
	return p
}

// reduce subtracts units from the entry with time at, if there is one, and removes the
// entry if it becomes empty. It returns the updated log and the number of blocks freed.
func (s *logSlab) reduce(g callLog, units, at int64) (left callLog, freed int) {
	if g.lone() && g.loneAt == at {
		if units >= g.units {
			return callLog{}, 0
		}
		g.units -= units
		return g, 0
	}

	p := s.seek(g, at)
	if p.block == 0 || s.block(p.block).at[p.index] != at {
		return g, 0
	}

	entry := &s.block(p.block).units[p.index]
	units = min(units, int64(*entry))
	*entry -= uint16(units)
	g.units -= units
	if *entry == 0 {
		g, freed = s.closeGap(g, p)
	}

	// A second call that is taken back also gives back its room.
	oneEntry := g.oldest == g.newest && g.end == g.first+1
	if oneEntry && !s.eager {
		lone := callLog{units: g.units, loneAt: s.newestAt(g)}
		return lone, freed + s.drop(g)
	}

	if invariants.Enabled {
		g.checkInvariants(s)
	}
	return g, freed
}

// closeGap removes the empty entry at gap, by moving each newer one a place back.
func (s *logSlab) closeGap(g callLog, gap logPlace) (left callLog, freed int) {
	for p := s.next(g, gap); p.block != 0; p = s.next(g, p) {
		from := s.block(p.block)
		to := s.block(gap.block)
		to.at[gap.index] = from.at[p.index]
		to.units[gap.index] = from.units[p.index]
		gap = p
	}

	// The gap is now the last place of the newest block.
	g.end--
	switch {
	case g.units == 0: // it was the log's only entry
		s.freeBlock(g.newest)
		return callLog{}, 1
	case g.end == 0: // it was the block's only entry
		s.freeBlock(g.newest)
		g.newest = gap.previous
		g.end = blockEntries
		s.block(g.newest).next = 0
		return g, 1
	}
	return g, 0
}

// endIn returns the index after g's last entry in block h.
func (g callLog) endIn(h blockRef) uint8 {
	if h == g.newest {
		return g.end
	}
	return blockEntries
}

// drop frees all blocks of g and returns their number.
func (s *logSlab) drop(g callLog) (freed int) {
	for h := g.oldest; h != 0; freed++ {
		next := s.block(h).next
		s.freeBlock(h)
		h = next
	}
	return freed
}

// timeOfUnit returns the time of the entry at which the running total, oldest first,
// reaches units.
func (s *logSlab) timeOfUnit(g callLog, units int64) int64 {
	if units >= g.units || g.lone() {
		return s.newestAt(g)
	}
	for h, i := g.oldest, g.first; ; h, i = s.block(h).next, 0 {
		b := s.block(h)
		for ; i < g.endIn(h); i++ {
			units -= int64(b.units[i])
			if units <= 0 {
				return b.at[i]
			}
		}
	}
}

// used returns the number of blocks in use.
func (s *logSlab) used() int { return len(s.blocks) - s.unused }

// minSparseBlocks is the size up to which a slab is never compacted.
const minSparseBlocks = 64

// sparse reports whether enough of the slab is free to make compacting it worthwhile.
func (s *logSlab) sparse() bool {
	return len(s.blocks) > minSparseBlocks && s.unused > len(s.blocks)/4*3
}

// copyTo copies g to another slab, and returns the copy.
func (s *logSlab) copyTo(g callLog, to *logSlab) callLog {
	if g.lone() {
		return to.push(callLog{}, g.loneAt, g.units)
	}

	moved := callLog{}
	for h, i := g.oldest, g.first; h != 0; h, i = s.block(h).next, 0 {
		b := s.block(h)
		for ; i < g.endIn(h); i++ {
			moved = to.push(moved, b.at[i], int64(b.units[i]))
		}
	}
	return moved
}

// waitFor returns the time until the given number of units have left the log. Units beyond
// those in g are held units, which take a full period.
func (s *logSlab) waitFor(g callLog, units, now int64, t params) time.Duration {
	if units > g.units {
		return time.Duration(t.period)
	}
	return time.Duration(s.timeOfUnit(g, units) + int64(t.period) - now)
}
