package limiter

import (
	"sync/atomic"
	"unsafe"
)

// Among many keys a call spends most of its time waiting for memory: for the shard, then
// for a control word, then for the slot. Asked for ahead they come at one time, and so do
// those of the next calls of a batch.

// PrefetchDistance is how many calls of a batch [Table.Prefetch] should be ahead.
const PrefetchDistance = 6

// Prefetch has the processor fetch the counter of a subject with the given [Charge.Tag],
// without waiting for it. It takes no lock, and makes no difference to any answer.
func (t *Table) Prefetch(subject Subject, tag uint64) {
	i := t.shardIndex(t.partitions.of(subject.Lo))
	t.prefetchShard(i)
	t.addresses[i].prefetch(slotKeyOf(subject, tag).hash())
}

// PrefetchChanges is Prefetch for the [Table.Update] with a state of [Table.Changed],
// which seldom tells of more than one counter. Any bytes will do.
func (t *Table) PrefetchChanges(state []byte) {
	r := reader{buf: state}
	version, first, second := r.byte(), r.byte(), r.byte()
	if version == stateVersion && first == recordChanges && Algorithm(second).known() {
		t.Prefetch(Subject{Lo: r.fixed64(), Hi: r.fixed64()}, 0) // which has the tag folded in
	}
}

func (t *Table) prefetchShard(i int) {
	prefetch(addressOf(&t.shards[i]), unsafe.Sizeof(shardFields{}))
	if t.changes != nil {
		prefetch(addressOf(&t.changes[i]), unsafe.Sizeof(changes{}))
	}
}

// location says where the slots of a shard are, to those who have not got its lock. They may
// see half of a move: the addresses are only ever given to prefetch.
type slotAddresses struct{ control, entries, groups atomic.Uintptr }

func (l *slotAddresses) set(s *slots) {
	l.control.Store(addressOf(unsafe.SliceData(s.control))) //nolint:gosec // see addressOf
	l.entries.Store(addressOf(unsafe.SliceData(s.entries))) //nolint:gosec // see addressOf
	l.groups.Store(uintptr(len(s.control)))
}

// The sizes of a control word, and of half of its group.
const (
	controlBytes = groupSize
	halfBytes    = groupSize / 2 * unsafe.Sizeof(slot{})
)

// of is where the control word of a hash is, and the slots that it prefers.
func (l *slotAddresses) of(hash uint64) (control, half uintptr) {
	g := uintptr(homeGroup(hash, int(l.groups.Load())))
	return l.control.Load() + g*controlBytes, l.entries.Load() + (2*g+uintptr(preferredHalf(hash)))*halfBytes
}

func (l *slotAddresses) prefetch(hash uint64) {
	control, half := l.of(hash)
	prefetch(half, halfBytes)
	prefetch(control, controlBytes)
}

func addressOf[T any](p *T) uintptr {
	return uintptr(unsafe.Pointer(p)) //nolint:gosec // it never becomes a pointer again
}
