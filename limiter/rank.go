package limiter

import "math/bits"

// rank says how much a table would lose by forgetting a counter. Within a group, the lowest rank is
// forgotten first. A cell does not store its limit, so each call on a counter sets its rank.
// The values are stored and sent to peers, and never change.
type rank uint8

const (
	// rankEssential is never forgotten. It is the zero value, because a counter of which nothing is
	// known must be essential. All counters of a table that does not forget have it.
	rankEssential rank = 0
	// rankLowest has used at most 1/2,048 of its limit. That part doubles with each rank up to rankHalf.
	rankLowest rank = 1
	// rankHalf has used at least half of its limit.
	rankHalf rank = 12
	// rankMost has used at least three quarters.
	rankMost rank = 13
	// rankSpent has nothing left.
	rankSpent rank = 14
	// rankBan is a cooldown or a pause.
	rankBan rank = 15
)

// rankOf returns the rank of a counter that has left units of its capacity.
func rankOf(left, capacity int64) rank {
	used := capacity - left
	switch {
	case left <= 0:
		return rankSpent
	case used <= capacity>>(rankHalf-rankLowest):
		return rankLowest
	case left <= capacity/4:
		return rankMost
	}

	// Find how often the usage must double to reach the capacity. A division would slow every take.
	doublings := bits.Len64(uint64(capacity)) - bits.Len64(uint64(used))
	if used<<doublings < capacity {
		doublings++
	}
	return rankHalf + 1 - rank(doublings)
}

// rankOfValue returns the rank of a plain counter. The table does not know its limit, but the
// counters of one Envoy rule share theirs, so their values order them.
func rankOfValue(value int64) rank {
	return min(rankLowest+rank(bits.Len64(uint64(max(value, 0)))), rankSpent)
}

// A cell stores its rank in the bits that its algorithm does not use. That leaves room for seven algorithms.
const (
	rankShift = 3
	rankBits  = 0xf << rankShift
)

// algorithm returns the algorithm of e. It includes cooldownBit for a cooldown.
func (e *cell) algorithm() Algorithm { return e.kind &^ rankBits }

func (e *cell) rank() rank { return rank(e.kind & rankBits >> rankShift) }

// essential reports whether e is never forgotten.
func (e *cell) essential() bool { return e.kind&rankBits == 0 }

// setRank sets the rank of e. Only shard.relabel may change whether a cell in use is essential.
func (e *cell) setRank(r rank) { e.kind = e.algorithm() | Algorithm(r)<<rankShift }
