package limiter

import (
	"maps"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// valueStore holds the values of a shard, whose lock guards it. A live value hides a plain counter of
// its key.
//
// Invariants:
//   - The store is not empty: a shard without values has none. peak is at least its number of keys.
//   - Every record has an end.
//   - A key is in large if and only if its record has isLarge.
type valueStore struct {
	byKey map[Subject]*valueRecord
	large map[Subject]*largeValue
	// peak is the most keys that byKey has had. A map never shrinks.
	peak int
}

// valueRecord is a storedValue without its tree, which few values have. It fits in 48 bytes.
type valueRecord struct {
	kind     keyspace.Kind
	expires  bool
	isLarge  bool
	database uint8
	end      int64
	integer  int64
	data     string
	written  int64
}

// largeValue is the rest of a value that has a tree.
type largeValue struct {
	tree *keyspace.Tree
	// nextWhole is the Instant.Mono from which a flush may send the whole value again.
	nextWhole int64
}

// unpack returns the value of key, whose record is r.
func (b *valueStore) unpack(key Subject, r *valueRecord) (v storedValue) {
	v.Kind = r.kind
	v.Expires = r.expires
	v.End = r.end
	v.Int = r.integer
	v.Data = r.data
	v.written = r.written
	v.database = r.database
	if r.isLarge {
		v.Tree = b.large[key].tree
	}
	return v
}

// put stores v, and returns the entries of MaxKeys that the key took before.
func (b *valueStore) put(key Subject, v *storedValue) (replaced int) {
	r := b.byKey[key]
	if r == nil {
		r = new(valueRecord)
		b.byKey[key] = r
		b.peak = max(b.peak, len(b.byKey))
	}
	old := b.unpack(key, r)

	switch {
	case v.Tree != nil && r.isLarge:
		b.large[key].tree = v.Tree
	case v.Tree != nil:
		if b.large == nil {
			b.large = make(map[Subject]*largeValue)
		}
		b.large[key] = &largeValue{tree: v.Tree, nextWhole: minClock}
	case r.isLarge:
		delete(b.large, key)
	}

	*r = valueRecord{
		kind:     v.Kind,
		expires:  v.Expires,
		isLarge:  v.Tree != nil,
		database: v.database,
		end:      v.End,
		integer:  v.Int,
		data:     v.Data,
		written:  v.written,
	}
	return entriesOf(&old.Value)
}

// shrink frees the memory of maps that are mostly empty.
func (b *valueStore) shrink() {
	if len(b.byKey) < b.peak/4 {
		b.byKey = maps.Collect(maps.All(b.byKey))
		b.large = maps.Collect(maps.All(b.large))
		b.peak = len(b.byKey)
	}
}
