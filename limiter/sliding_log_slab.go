package limiter

import (
	"time"

	"github.com/murmurate/murmurate/internal/invariants"
)

// blockEntries is the number of entries that makes a logBlock fill one cache line.
const blockEntries = 6

// logBlock holds consecutive entries of one log. It links to the log's next newer block, or
// to the next free block.
type logBlock struct {
	at    [blockEntries]int64  // Instant.Mono of the entry's last charge
	units [blockEntries]uint16 // unused in a wide log; see unitsAt
	next  blockRef
}

// blockRef is the 1-based index of a block in a slab. Zero means no block.
type blockRef uint32

// logSlab stores those of a shard's sliding logs that do not fit in cells. The blocks contain no
// pointers, so the garbage collector does not scan them.
//
// Invariants:
//   - Each block is either in one log or in the free list.
//   - unused is the length of the free list.
type logSlab struct {
	blocks []logBlock
	free   blockRef // head of the list of free blocks
	unused int      // free blocks
}

// callLog is the state of one sliding log: a linked list of blocks from the oldest
// entry to the newest. The zero value is empty.
//
// Most keys make only one call, above all in a flood. So a log has no blocks until it gets a second
// entry. Until then it is lone: its only entry is units and loneAt.
//
// Invariants:
//   - units is the sum of the entries, and no entry is empty. A log without units is the zero value.
//   - The times of the entries strictly increase.
//   - The list ends with newest. Each of its blocks has an entry, and there are no gaps between entries.
//   - A log has either blocks or loneAt, but not both.
type callLog struct {
	units      int64    // sum over the entries
	loneAt     int64    // time of the entry of a lone log
	oldest     blockRef // block of the oldest entry
	newest     blockRef // block of the newest entry
	first, end uint8    // index of the oldest entry, and one past the newest, in their blocks
	wide       bool     // the blocks have room for entries above maxNarrowUnits
}

// lone reports whether g has one entry and no blocks.
func (g *callLog) lone() bool { return g.newest == 0 && g.units > 0 }

// wideLogBit is callLog.wide in the word c of a state.
const wideLogBit = 1 << 16

// loadLog unpacks a callLog from a cell's state.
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
	g.wide = s.c&wideLogBit != 0
	return g
}

// logUnitsOf returns loadLog(s).units, without unpacking the rest.
func logUnitsOf(s state) int64 { return s.a }

// state packs g for storage in a cell.
func (g callLog) state() state {
	if g.newest == 0 {
		return state{a: g.units, c: g.loneAt}
	}
	s := state{
		a: g.units,
		b: int64(uint64(g.oldest)<<32 | uint64(g.newest)),
		c: int64(g.first)<<8 | int64(g.end),
	}
	if g.wide {
		s.c |= wideLogBit
	}
	return s
}

// logCharge is an addition to a log.
type logCharge struct {
	at, units int64
	// joined is the units of the log's newest entry if the charge joins that entry, which then takes
	// the charge's time. It is 0 if the charge gets an entry of its own.
	joined int64
}

// widens reports whether c's entry is too large for the blocks of g.
func (c logCharge) widens(g *callLog) bool { return c.joined+c.units > maxNarrowUnits && !g.wide }

// chargeAt returns a charge that joins g's newest entry unless that is older than since. The units
// of a log saturate at maxSpent. at must not be before since, or before the newest entry.
func (s *logSlab) chargeAt(g *callLog, at, units, since int64) logCharge {
	c := logCharge{at: at, units: min(units, maxSpent-g.units)}
	if g.units > 0 && s.newestAt(*g) >= since {
		c.joined = s.newestUnits(*g)
	}
	return c
}

// blocksNeeded returns the number of blocks that c adds to g, which must not be empty.
func (s *logSlab) blocksNeeded(g *callLog, c logCharge) int {
	newEntries := 1
	if c.joined > 0 {
		newEntries = 0
	}

	switch {
	case c.units == 0:
		return 0
	case g.lone():
		return newEntries
	case c.widens(g):
		return s.blocksToWiden(*g, newEntries)
	case g.end == g.perBlock():
		return newEntries
	}
	return 0
}

// blocksIn returns the number of blocks that g has.
func (s *logSlab) blocksIn(g callLog) (n int) {
	for h := g.oldest; h != 0; h = s.block(h).next {
		n++
	}
	return n
}

// newestUnits returns the units of g's newest entry, or 0 if g is empty.
func (s *logSlab) newestUnits(g callLog) int64 {
	if g.newest == 0 {
		return g.units
	}
	return s.block(g.newest).unitsAt(g.end-1, g.wide)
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

// push appends units to g and returns the updated log. at must not be before the newest entry.
// Charges at the same instant share an entry, because an open charge finds its entry by its time.
func (s *logSlab) push(g callLog, at, units int64) callLog {
	s.add(&g, s.chargeAt(&g, at, units, at))
	return g
}

// add applies c to g.
func (s *logSlab) add(g *callLog, c logCharge) {
	if c.units == 0 { // the log or its entry is saturated
		return
	}

	if g.newest == 0 {
		if g.units == 0 || c.joined > 0 {
			g.units += c.units
			g.loneAt = c.at
			return
		}
		*g = s.moveToBlock(*g)
	}
	if c.widens(g) {
		*g = s.widen(*g)
	}

	if c.joined > 0 { // the new entry replaces the newest
		g.end--
		g.units -= c.joined
	}
	s.appendEntry(g, c.at, c.joined+c.units)

	if invariants.Enabled {
		g.checkInvariants(s)
	}
}

// appendEntry adds an entry to a log that has blocks. The units must fit.
func (s *logSlab) appendEntry(g *callLog, at, units int64) {
	if g.end == g.perBlock() {
		h := s.allocBlock()
		s.block(h).next = 0
		s.block(g.newest).next = h
		g.newest = h
		g.end = 0
	}

	b := s.block(g.newest)
	b.at[g.end] = at
	b.setUnits(g.end, g.wide, units)
	g.end++
	g.units += units
}

// moveToBlock gives a lone log its first block.
func (s *logSlab) moveToBlock(g callLog) callLog {
	h := s.allocBlock()
	b := s.block(h)
	b.at[0] = g.loneAt
	wide := g.units > maxNarrowUnits
	b.setUnits(0, wide, g.units)
	b.next = 0
	return callLog{units: g.units, oldest: h, newest: h, end: 1, wide: wide}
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
			g.units -= b.unitsAt(g.first, g.wide)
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
	b := s.block(g.oldest)
	surplus := g.units - units
	b.setUnits(g.first, g.wide, b.unitsAt(g.first, g.wide)-surplus)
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

// reduce subtracts units from the first entry whose time is in [from, to], if there is one, and removes
// the entry if it becomes empty. It returns the updated log and the number of blocks freed.
func (s *logSlab) reduce(g callLog, units, from, to int64) (left callLog, freed int) {
	if g.lone() && from <= g.loneAt && g.loneAt <= to {
		if units >= g.units {
			return callLog{}, 0
		}
		g.units -= units
		return g, 0
	}

	p := s.seek(g, from)
	if p.block == 0 || s.block(p.block).at[p.index] > to {
		return g, 0
	}

	b := s.block(p.block)
	inEntry := b.unitsAt(p.index, g.wide)
	units = min(units, inEntry)
	b.setUnits(p.index, g.wide, inEntry-units)
	g.units -= units
	if units == inEntry {
		g, freed = s.closeGap(g, p)
	}

	// A second call that is taken back also gives back its room.
	oneEntry := g.oldest == g.newest && g.end == g.first+1
	if oneEntry {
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
		to.setUnits(gap.index, g.wide, from.unitsAt(p.index, g.wide))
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
		g.end = g.perBlock()
		s.block(g.newest).next = 0
		return g, 1
	}
	return g, 0
}

// endIn returns the index after g's last entry in block h.
func (g *callLog) endIn(h blockRef) uint8 {
	if h == g.newest {
		return g.end
	}
	return g.perBlock()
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
			units -= b.unitsAt(i, g.wide)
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
			to.add(&moved, logCharge{at: b.at[i], units: b.unitsAt(i, g.wide)})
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
