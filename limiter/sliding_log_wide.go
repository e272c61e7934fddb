package limiter

import "math"

// A block has 16 bits for the units of each entry, which is enough for most logs. A log that gets a
// larger entry becomes wide: its blocks have half as many entries, whose units take the place of the
// other half's times.
const (
	maxNarrowUnits   = math.MaxUint16
	wideBlockEntries = blockEntries / 2
)

// perBlock returns the number of entries that fill a block of g.
func (g *callLog) perBlock() uint8 {
	if g.wide {
		return wideBlockEntries
	}
	return blockEntries
}

// unitsAt returns the units of entry i. wide is that of the block's log.
func (b *logBlock) unitsAt(i uint8, wide bool) int64 {
	if wide {
		return b.at[wideBlockEntries+i]
	}
	return int64(b.units[i])
}

// setUnits sets the units of entry i, which must fit.
func (b *logBlock) setUnits(i uint8, wide bool, units int64) {
	if wide {
		b.at[wideBlockEntries+i] = units
	} else {
		b.units[i] = uint16(units)
	}
}

// widen moves the entries of g, a narrow log with blocks, to wide blocks.
func (s *logSlab) widen(g callLog) callLog {
	h := s.allocBlock()
	s.block(h).next = 0

	// Starting at the same place in its half of a block, the log never gets fewer blocks than it had.
	first := g.first % wideBlockEntries
	wide := callLog{oldest: h, newest: h, first: first, end: first, wide: true}
	for p := (logPlace{block: g.oldest, index: g.first}); p.block != 0; p = s.next(g, p) {
		b := s.block(p.block)
		s.appendEntry(&wide, b.at[p.index], b.unitsAt(p.index, false))
	}
	s.drop(g)
	return wide
}

// blocksToWiden returns how many blocks g gains if it is widened and gets some more entries.
func (s *logSlab) blocksToWiden(g callLog, more int) int {
	blocks := s.blocksIn(g)
	entries := (blocks-1)*blockEntries + int(g.end) - int(g.first) + more
	places := int(g.first%wideBlockEntries) + entries
	return (places+wideBlockEntries-1)/wideBlockEntries - blocks
}
