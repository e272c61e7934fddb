package limiter

import (
	"math"
	"math/bits"
	"slices"
)

// sketch is what the keys of one limit have spent that found the table full, in
// memory of a fixed size: a count-min sketch with conservative update (Estan and
// Varghese, New Directions in Traffic Measurement and Accounting, 2002). A key
// has sketchRows cells, which it shares with others. None is ever below what the
// key has spent itself, so the least of them is the nearest to it.
//
// The cells of a window hold the units used in it. Those of a bucket hold the
// time, in ns from minClock on, at which its debt will have drained.
type sketch struct {
	id    sketchID
	ends  int64 // Instant.Wall, or Mono for a bucket, from which on no cell matters
	cells []int64
}

// sketchID names a limit and, if it has windows, one of them.
type sketchID struct {
	tag       uint64
	algorithm Algorithm
	origin    Origin
	start     int64 // Instant.Wall; 0 for a bucket
}

// sketchBook is the sketches of one shard. Most shards have none, and no book.
type sketchStore struct{ all []sketch }

// Sizes of sketches. All of a table together take at most 2 KB for each of
// MaxKeys, and 128 KB for each shard.
const (
	sketchRows       = 3
	cellBytes        = 8
	cellsPerKey      = 32
	maxCellsPerShard = 2048
	maxSketches      = 8 // of a shard
)

// cellsFor is the cells of a sketch in each of the shards that the keys are
// spread over.
func cellsFor(keys, shards int) int {
	return min(max(keys/shards, 1), maxCellsPerShard/cellsPerKey) * cellsPerKey
}

// ofBucket reports whether the limit has no windows.
func (id sketchID) isBucket() bool { return id.algorithm.isBucket() }

// places are the key's cells.
func (k *sketch) cellIndexes(key slotKey) (at [sketchRows]uint64) {
	hash := key.hash()
	for i := range at {
		hash = (hash ^ hash>>32) * 0xd6e8feb86659fd93
		at[i], _ = bits.Mul64(hash, uint64(len(k.cells)))
	}
	return at
}

// spent is the most that the key can have spent. A nil sketch has seen nobody.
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

// raise notes that the key has spent up to the given amount by now. What is
// above it is others', and stays.
func (k *sketch) raise(key slotKey, spent int64) {
	for _, at := range k.cellIndexes(key) {
		k.cells[at] = max(k.cells[at], spent)
	}
}

// over reports whether the sketch does not matter any more.
func (k *sketch) expired(now Instant) bool {
	if k.id.isBucket() {
		return now.Mono >= k.ends
	}
	return now.Wall >= k.ends
}

// of returns the sketch with that id, or nil.
func (b *sketchStore) find(id sketchID) *sketch {
	for i := range b.all {
		if b.all[i].id == id {
			return &b.all[i]
		}
	}
	return nil
}

// knows reports whether there is a sketch of the limit.
func (b *sketchStore) hasLimit(tag uint64) bool {
	return slices.ContainsFunc(b.all, func(k sketch) bool { return k.id.tag == tag })
}

// open makes a sketch unless it is there, in the place of one that is over if
// there is any. It reports whether there was room.
func (b *sketchStore) open(now Instant, id sketchID, ends int64, budget *budgets) bool {
	if k := b.find(id); k != nil {
		k.ends = max(k.ends, ends)
		return true
	}
	at := slices.IndexFunc(b.all, func(k sketch) bool { return k.expired(now) && (k.id.tag == id.tag || !b.hasLive(now, k.id.tag)) })
	switch {
	case id.origin != OriginPolicy && budget.hasPolicyReserve() && b.countNonPolicy(at) >= maxSketches/2:
		return false
	case at >= 0:
		clear(b.all[at].cells)
	case len(b.all) < maxSketches:
		at = len(b.all)
		b.all = append(b.all, sketch{cells: make([]int64, b.nextSize(budget))})
	default:
		return false
	}
	b.all[at].id, b.all[at].ends = id, ends
	return true
}

// others counts the sketches that are not of policies, except the one at the given index.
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

// sweep drops the sketches of limits that need none any more.
func (b *sketchStore) sweep(now Instant) {
	var kept []sketch
	for _, k := range b.all {
		if b.hasLive(now, k.id.tag) {
			kept = append(kept, k)
		}
	}
	b.all = kept
}

// needs reports whether some sketch of the limit is not over. Those that are keep
// the place of its next window then.
func (b *sketchStore) hasLive(now Instant, tag uint64) bool {
	return slices.ContainsFunc(b.all, func(k sketch) bool { return k.id.tag == tag && !k.expired(now) })
}
