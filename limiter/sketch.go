package limiter

import (
	"math"
	"math/bits"
	"slices"
)

// sketch estimates, in fixed memory, the usage of one limit by keys that did not fit in the
// table. It is a count-min sketch with conservative update (Estan and Varghese, New
// Directions in Traffic Measurement and Accounting, 2002). Each key maps to sketchRows
// shared cells. No cell is below the key's true usage, so the smallest is the best
// estimate.
//
// For a window, a cell holds the units used. For a bucket, it holds the time at which the
// debt will have drained, in ns since minClock.
type sketch struct {
	id    sketchID
	ends  int64 // expiry as Instant.Wall, or Instant.Mono for a bucket
	cells []int64
}

// sketchID identifies a sketch by its limit and window.
type sketchID struct {
	tag       uint64
	algorithm Algorithm
	origin    Origin
	start     int64 // Instant.Wall; 0 for a bucket
}

// sketchStore holds the sketches of one shard.
type sketchStore struct{ all []sketch }

// Sketch sizes. Together, a table's sketches take at most 2 KB per entry of MaxKeys, and at
// most 128 KB per shard.
const (
	sketchRows       = 3
	cellBytes        = 8
	cellsPerKey      = 32
	maxCellsPerShard = 2048
	maxSketches      = 8 // per shard
)

// cellsFor returns the number of cells per sketch in a table with the given keys and shards.
func cellsFor(keys, shards int) int {
	keysPerShard := max(keys/shards, 1)
	return min(keysPerShard, maxCellsPerShard/cellsPerKey) * cellsPerKey
}

// isBucket reports whether the limit is a token or leaky bucket.
func (id sketchID) isBucket() bool { return id.algorithm.isBucket() }

// cellIndexes returns the indexes of the key's cells.
func (k *sketch) cellIndexes(key slotKey) (at [sketchRows]uint64) {
	hash := key.hash()
	for i := range at {
		// Mix the hash again for each row, and scale it to the number of cells.
		hash = (hash ^ hash>>32) * 0xd6e8feb86659fd93
		at[i], _ = bits.Mul64(hash, uint64(len(k.cells)))
	}
	return at
}

// estimate returns an upper bound on the key's usage, or 0 if k is nil.
func (k *sketch) estimate(key slotKey) int64 {
	if k == nil {
		return 0
	}
	least := int64(math.MaxInt64)
	for _, at := range k.cellIndexes(key) {
		least = min(least, k.cells[at])
	}
	return least
}

// raise raises each of the key's cells to at least spent.
func (k *sketch) raise(key slotKey, spent int64) {
	for _, at := range k.cellIndexes(key) {
		k.cells[at] = max(k.cells[at], spent)
	}
}

// expired reports whether k can no longer affect a result.
func (k *sketch) expired(now Instant) bool {
	if k.id.isBucket() {
		return now.Mono >= k.ends
	}
	return now.Wall >= k.ends
}

// find returns the sketch with that ID, or nil.
func (b *sketchStore) find(id sketchID) *sketch {
	for i := range b.all {
		if b.all[i].id == id {
			return &b.all[i]
		}
	}
	return nil
}

// hasLimit reports whether there is a sketch of the limit.
func (b *sketchStore) hasLimit(tag uint64) bool {
	return slices.ContainsFunc(b.all, func(k sketch) bool { return k.id.tag == tag })
}

// open ensures that a sketch exists until ends, reusing an expired one if possible. It
// reports whether there was room.
func (b *sketchStore) open(now Instant, id sketchID, ends int64, budget *budgets) bool {
	if k := b.find(id); k != nil {
		k.ends = max(k.ends, ends)
		return true
	}

	// Another limit that is still in use keeps its expired sketch, which its next window will need.
	at := slices.IndexFunc(b.all, func(k sketch) bool {
		return k.expired(now) && (k.id.tag == id.tag || !b.hasLive(now, k.id.tag))
	})

	// Half of the sketches are reserved for policies, like half of the entries.
	limitedToHalf := id.origin != OriginPolicy && budget.hasPolicyReserve()
	switch {
	case limitedToHalf && b.countNonPolicy(at) >= maxSketches/2:
		return false
	case at >= 0:
		clear(b.all[at].cells)
	case len(b.all) < maxSketches:
		at = len(b.all)
		b.all = append(b.all, sketch{cells: make([]int64, b.nextSize(budget))})
	default:
		return false
	}

	b.all[at].id = id
	b.all[at].ends = ends
	return true
}

// countNonPolicy counts the sketches that are not of policies, except the one at the given index.
func (b *sketchStore) countNonPolicy(except int) (n int) {
	for i := range b.all {
		if i != except && b.all[i].id.origin != OriginPolicy {
			n++
		}
	}
	return n
}

// purge drops the sketches of an origin.
func (b *sketchStore) purge(o Origin) {
	b.all = slices.DeleteFunc(b.all, func(k sketch) bool { return k.id.origin == o })
}

// nextSize returns the number of cells for a new sketch. Under a memory bound a
// sketch takes a third of what is free, because most floods hit only one or two limits.
func (b *sketchStore) nextSize(budget *budgets) int {
	free := budget.shardCells
	if free == 0 {
		return budget.cells
	}
	for _, k := range b.all {
		free -= int64(len(k.cells))
	}
	return int(min(max(free/3, 1), int64(budget.cells)))
}

// sweep drops the sketches of limits that have only expired ones.
func (b *sketchStore) sweep(now Instant) {
	var kept []sketch
	for _, k := range b.all {
		if b.hasLive(now, k.id.tag) {
			kept = append(kept, k)
		}
	}
	b.all = kept
}

// hasLive reports whether the limit has an unexpired sketch. If so, its expired sketches
// are kept for its next window.
func (b *sketchStore) hasLive(now Instant, tag uint64) bool {
	return slices.ContainsFunc(b.all, func(k sketch) bool { return k.id.tag == tag && !k.expired(now) })
}
