package limiter

import (
	"sync/atomic"
	"time"
)

// budget is the hard bound on a table's live counters and log blocks.
type budget struct {
	used  atomic.Int64
	limit int64
	// entries counts slots, log blocks and holders by their origin, in the budget of keys.
	entries [len(originNames)]atomic.Int64
	_       [80]byte // written at each insertion: keep the readers of others off its cache lines
}

// budgets are those of one table: of its keys, its open holds and its IDs.
type budgets struct {
	budget
	holds budget
	ids   budget
	// shardIDs is one shard's equal part of ids.
	shardIDs int
	cells    int // of a sketch in one shard
	// shardCells bounds the cells of all sketches in one shard. 0 is no bound.
	shardCells    int64
	maxDebt       time.Duration // see TableOptions
	policyReserve atomic.Bool   // see Table.ReserveForPolicies
}

// limitOf returns how many keys the table may hold after a call of the given origin.
//
// Policies have half of the table, and the other origins together the rest. What those have
// beyond that, as after a handoff, does not count against policies. Among the others, each that
// is in use has a sixteenth.
func (b *budgets) limitOf(o Origin) int64 {
	half, limit := b.limit/2, b.limit
	var others int64
	for other := OriginInline; other <= OriginEnvoy; other++ {
		n := b.entries[other].Load()
		if others += n; n > 0 && other != o {
			limit -= max(b.limit/16-n, 0)
		}
	}
	switch {
	case o == OriginPolicy:
		return b.limit + max(others-(b.limit-half), 0)
	case b.hasPolicyReserve():
		return limit - max(half-b.entries[OriginPolicy].Load(), 0)
	}
	return limit
}

// reserving reports whether the table keeps room for policies.
func (b *budgets) hasPolicyReserve() bool {
	return b.policyReserve.Load() || b.entries[OriginPolicy].Load() > 0
}

// free gives back n log blocks or slots of an origin.
func (b *budgets) free(o Origin, n int) {
	if n > 0 {
		b.entries[o].Add(-int64(n))
		b.release(n)
	}
}

// takeFor is take for a call of the given origin.
func (b *budgets) reserveFor(o Origin, n int) bool { return b.reserveUpTo(n, b.limitOf(o)) }

// take reserves n, or nothing. A negative n is given back.
func (b *budget) reserve(n int) bool { return b.reserveUpTo(n, b.limit) }

func (b *budget) reserveUpTo(n int, limit int64) bool {
	for {
		used := b.used.Load()
		if n > 0 && used+int64(n) > limit {
			return false
		}
		if b.used.CompareAndSwap(used, used+int64(n)) {
			return true
		}
	}
}

// add takes n, also beyond the bound.
func (b *budget) add(n int) { b.used.Add(int64(n)) }

// give returns n.
func (b *budget) release(n int) {
	if n > 0 {
		b.used.Add(-int64(n))
	}
}
