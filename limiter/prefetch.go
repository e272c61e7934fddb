package limiter

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
	"unsafe"
)

// In a large table a call spends most of its time on three cache misses: the shard, a
// control word and the cell. Prefetching overlaps them with each other, and with those of
// the next calls in a batch.

// PrefetchDistance is how many calls ahead [Table.Prefetch] should run in a batch.
const PrefetchDistance = 6

// Prefetch starts loading the subject's counter with the given [Charge.Tag] into the CPU
// cache. It takes no lock and affects no result.
func (t *Table) Prefetch(subject Subject, tag uint64) {
	i := t.shardIndex(t.partitions.of(subject.Lo))
	t.prefetchShard(i)
	t.addresses[i].prefetch(cellKeyOf(subject, tag).hash())
}

// PrefetchChanges prefetches the first counter in a state from [Table.Changed], ahead of
// [Table.Update]. Such a state seldom has more than one. Malformed input is harmless.
func (t *Table) PrefetchChanges(state []byte) {
	// A counter's record begins with a byte for its algorithm, and then its cellKey.
	const keyBytes = 16
	record, incremental := bytes.CutPrefix(state, []byte{stateVersion, recordChanges})
	record = bytes.TrimPrefix(record, []byte{recordEdited})
	if !incremental || len(record) < 1+keyBytes || !Algorithm(record[0]).known() {
		return
	}

	key := record[1:]
	subject := Subject{Lo: binary.LittleEndian.Uint64(key), Hi: binary.LittleEndian.Uint64(key[8:])}
	t.Prefetch(subject, 0) // the key already includes the tag

	addresses := &t.addresses[t.shardIndex(t.partitions.of(subject.Lo))]
	control, _ := addresses.of(cellKeyOf(subject, 0).hash())
	prefetch(addresses.placesOf(control), controlBytes)
}

// shardsPerPrefetch is how many shards [Table.Changed] passes to prefetchChanged at a time.
const shardsPerPrefetch = 16

// prefetchChanged prefetches the first counters that packChanges will read in the given shards.
// It collects their addresses first, because taking a lock waits for earlier prefetches.
func prefetchChanged(shards []*shard) {
	var counters [128]struct{ control, half, places uintptr }
	n := 0
	for _, s := range shards {
		s.mu.Lock()
		changed := s.changes.counters
		room := len(counters) - n
		for _, id := range changed[:min(len(changed), room)] {
			counters[n].control, counters[n].half = s.addresses.of(id.hash())
			counters[n].places = s.addresses.placesOf(counters[n].control)
			n++
		}
		s.mu.Unlock()
	}

	for _, c := range counters[:n] {
		prefetch(c.half, halfBytes)
		prefetch(c.control, controlBytes)
		prefetch(c.places, controlBytes)
	}
}

// prefetchShard prefetches the i-th shard and its change list.
func (t *Table) prefetchShard(i int) {
	prefetch(addressOf(&t.shards[i]), unsafe.Offsetof(shardFields{}.receipts))
	if t.changes != nil {
		prefetch(addressOf(&t.changes[i]), unsafe.Sizeof(changes{}))
	}
}

// prefetchNewest prefetches the block of the newest entry of g, if it has one.
func (s *logSlab) prefetchNewest(g callLog) {
	if g.newest != 0 {
		prefetch(addressOf(s.block(g.newest)), unsafe.Sizeof(logBlock{}))
	}
}

// cellAddresses publishes the addresses of a shard's cells for use without its lock.
// Readers may see a partial update, which is safe because they only prefetch.
type cellAddresses struct{ control, entries, groups atomic.Uintptr }

// set stores the addresses of the arrays of s, so that Prefetch can read them without a lock.
func (l *cellAddresses) set(s *cells) {
	l.control.Store(addressOf(unsafe.SliceData(s.control))) //nolint:gosec // see addressOf
	l.entries.Store(addressOf(unsafe.SliceData(s.entries))) //nolint:gosec // see addressOf
	l.groups.Store(uintptr(len(s.control)))
}

// The sizes of a control word, and of half of its group.
const (
	controlBytes = groupSize
	halfBytes    = groupSize / 2 * unsafe.Sizeof(cell{})
)

// of returns the addresses of a hash's control word and its preferred half of the group.
func (l *cellAddresses) of(hash uint64) (control, half uintptr) {
	g := uintptr(homeGroup(hash, int(l.groups.Load())))
	return l.control.Load() + g*controlBytes,
		l.entries.Load() + (2*g+uintptr(preferredHalf(hash)))*halfBytes
}

// placesOf returns the address of the word of [cells.places] that belongs to a control word.
// Replication reads it, but a take of a known key does not.
func (l *cellAddresses) placesOf(control uintptr) uintptr {
	return control + l.groups.Load()*controlBytes
}

// prefetch prefetches the memory that a lookup of hash reads first.
func (l *cellAddresses) prefetch(hash uint64) {
	control, half := l.of(hash)
	prefetch(half, halfBytes)
	prefetch(control, controlBytes)
}

func addressOf[T any](p *T) uintptr {
	return uintptr(unsafe.Pointer(p)) //nolint:gosec // it never becomes a pointer again
}
