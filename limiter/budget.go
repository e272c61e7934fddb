package limiter

import (
	"sync/atomic"
	"time"
)

// budget counts the use of a bounded resource, such as the entries of MaxKeys.
type budget struct {
	used  atomic.Int64
	limit int64
	// entries counts slots, log blocks and holders by origin. Only the MaxKeys budget uses it.
	entries [len(originNames)]atomic.Int64
	_       [80]byte // every insertion writes the counts, so keep other fields off their cache lines
}

// budgets holds the bounds that a table's shards share. The embedded budget is MaxKeys.
type budgets struct {
	budget
	holds budget
	ids   budget
	// settled counts the bytes of settled receipts. A shard can always have shardSettled of them.
	settled      budget
	shardSettled int64
	// shardIDs is one shard's equal part of IDs.
	shardIDs int
	cells    int // cells per sketch in one shard
	// shardCells bounds the cells of all sketches in one shard. 0 is no bound.
	shardCells    int64
	maxDebt       time.Duration // see TableOptions
	policyReserve atomic.Bool   // see Table.ReserveForPolicies
}

// limitOf returns how many entries the table may hold after a call of the given origin.
//
// Half of the table is reserved for policies, and the other origins share the rest. If they
// exceed it, as after a handoff, the excess does not count against policies. A sixteenth is
// reserved for each other origin that is in use.
func (b *budgets) limitOf(o Origin) int64 {
	half := b.limit / 2
	limit := b.limit
	var others int64
	for other := OriginInline; other <= OriginEnvoy; other++ {
		n := b.entries[other].Load()
		others += n
		if n > 0 && other != o {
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

// hasPolicyReserve reports whether the table keeps room for policies.
func (b *budgets) hasPolicyReserve() bool {
	return b.policyReserve.Load() || b.entries[OriginPolicy].Load() > 0
}

// free returns n entries to the budget, and subtracts them from the count of origin o.
func (b *budgets) free(o Origin, n int) {
	if n > 0 {
		b.entries[o].Add(-int64(n))
		b.release(n)
	}
}

// reserveFor reserves n entries within the limit of origin o, and reports whether they fit.
func (b *budgets) reserveFor(o Origin, n int) bool { return b.reserveUpTo(n, b.limitOf(o)) }

// reserve reserves all n entries or none, and reports whether they fit. A negative n
// releases entries.
func (b *budget) reserve(n int) bool { return b.reserveUpTo(n, b.limit) }

// reserveUpTo is like reserve with the given limit.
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

// add reserves n entries, even if that exceeds the limit.
func (b *budget) add(n int) { b.used.Add(int64(n)) }

// release returns n entries to the budget.
func (b *budget) release(n int) {
	if n > 0 {
		b.used.Add(-int64(n))
	}
}
