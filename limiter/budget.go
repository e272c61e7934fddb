package limiter

import (
	"sync/atomic"
	"time"
)

// budget is the hard bound on a table's live counters and log blocks.
type budget struct {
	used atomic.Int64
	most int64
	_    [112]byte // written at each insertion: keep the readers of others off its cache lines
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
	shardCells int64
	maxDebt    time.Duration // see TableOptions
}

// take reserves n, or nothing. A negative n is given back.
func (b *budget) take(n int) bool {
	for {
		used := b.used.Load()
		if n > 0 && used+int64(n) > b.most {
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
func (b *budget) give(n int) {
	if n > 0 {
		b.used.Add(-int64(n))
	}
}
