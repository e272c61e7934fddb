package limiter

import (
	"sync/atomic"
	"time"
)

// budget counts the use of a bounded resource, such as the entries of MaxKeys.
type budget struct {
	used  atomic.Int64
	limit int64
	// entries counts cells, log blocks and holders by origin. Only the MaxKeys budget uses it.
	entries [len(originNames)]atomic.Int64
	_       [80]byte // every insertion writes the counts, so keep other fields off their cache lines
}

// budgets holds the bounds that a table's shards share. The embedded budget is MaxKeys.
type budgets struct {
	budget
	holds budget
	ids   budget
	// settled counts the bytes of settled receipts. Each shard may use shardSettled bytes, however
	// many the other shards use.
	settled      budget
	shardSettled int64
	// shardIDs is the budget of call IDs divided by the number of shards.
	shardIDs      int
	maxDebt       time.Duration // see TableOptions
	policyReserve atomic.Bool   // see Table.ReserveForPolicies
	unsaved       atomic.Bool   // see Table.Unsaved
	groups        *groups       // nil unless the table forgets
}

// init sets the bounds of a table with the given numbers of keys and shards.
func (b *budgets) init(o TableOptions, maxKeys, shards int) {
	b.limit = int64(maxKeys)
	b.holds.limit = maxHolds
	b.maxDebt = o.MaxDebt
	if o.Forget {
		b.groups = newGroups()
	}

	ids := min(max(maxKeys/keysPerID, minIDs), maxIDs)
	b.ids.limit = int64(ids)
	b.shardIDs = max(ids/shards, 1)

	// Capping the keys instead of the product prevents an overflow.
	cappedKeys := min(int64(maxKeys), maxSettledBytes/settledBytesPerKey)
	b.settled.limit = max(cappedKeys*settledBytesPerKey, minSettledBytes)
	b.shardSettled = b.settled.limit / int64(2*shards)
}

// hasPolicyReserve reports whether the table keeps room for policies.
func (b *budgets) hasPolicyReserve() bool {
	return b.policyReserve.Load() || b.entries[OriginPolicy].Load() > 0
}

// room implements [Table.Room].
func (b *budgets) room(o Origin) int64 {
	switch {
	case b.groups == nil:
		return max(b.limit-b.used.Load(), 0)
	case o == OriginRedis:
		return b.roomForNewKeys(redisAccount)
	}
	return b.essentialRoom(o)
}

// reserveIn reserves n entries for an account, and reports whether they fit.
func (b *budgets) reserveIn(a account, n int) bool {
	switch {
	case b.groups == nil:
		return b.reserve(n)
	case a.essential:
		return b.reserveEssential(essentialNeed{account: a, entries: int64(n)})
	}
	b.add(n)
	return true
}

// reserve reserves all n entries or none, and reports whether they fit. A negative n
// releases entries.
func (b *budget) reserve(n int) bool {
	for {
		used := b.used.Load()
		if n > 0 && used+int64(n) > b.limit {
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
