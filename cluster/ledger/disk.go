package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// batch is what one commit writes. It has whole records, so a crash never separates a call's entries.
type batch struct {
	entries map[Key]Value
	// books are those whose version may have changed.
	books []*storedBook
	// acks has the sequence numbers to confirm once the batch is on disk.
	acks map[ackKey]uint64
	// wanted is set if something waits for the batch, even if it is empty.
	wanted bool
}

type ackKey struct {
	owner     ownership.Process
	partition int
	term      uint64
}

func (b *batch) put(key Key, value Value) {
	if b.entries == nil {
		b.entries = make(map[Key]Value)
	}
	b.entries[key] = value
	b.wanted = true
}

func (b *batch) confirm(key ackKey, sequence uint64) {
	if b.acks == nil {
		b.acks = make(map[ackKey]uint64)
	}
	b.acks[key] = max(b.acks[key], sequence)
	b.wanted = true
}

// disk is the state of the group commit. One batch is written at a time, while the next collects changes.
//
// Batches are numbered from 1, and next has the number taken+1. The entries of a batch that fails are
// written with the next one, so the disk has the changes of all batches up to stored.
type disk struct {
	next, writing batch
	// taken counts the batches that were begun, and stored is the number of the latest that succeeded.
	taken, stored uint64
	// failed counts the batches that have failed.
	failed uint64
	// suspect is set from a write that has failed, or has outlasted a call, until one succeeds.
	suspect bool
	// syncs wait only for the disk.
	syncs []*Pending
}

// saveVersion puts b's version into the next batch.
func (m *Machine) saveVersion(b *storedBook) {
	if !b.listed {
		b.listed = true
		m.disk.next.books = append(m.disk.next.books, b)
	}
	m.disk.next.wanted = true
}

// Sync returns a Pending that finishes when all changes so far are on this node's disk.
func (m *Machine) Sync() *Pending {
	d := &m.disk
	d.next.wanted = true

	// All that wait for the same batch share a Pending.
	if n := len(d.syncs); n > 0 && d.syncs[n-1].batch > d.taken {
		return d.syncs[n-1]
	}
	c := &Pending{batch: d.taken + 1}
	d.syncs = append(d.syncs, c)
	return c
}

// WantsWrite reports whether TakeBatch is due. After a failed write, that takes a further change or a Sync.
func (m *Machine) WantsWrite() bool { return m.disk.next.wanted }

// TakeBatch returns the changes since the last successful write, of which there may be none. The caller
// stores all of them or none, and calls [Machine.Written] before it takes another batch.
func (m *Machine) TakeBatch() map[Key]Value {
	d := &m.disk
	for _, b := range d.next.books {
		b.listed = false
		if head := b.version.headValue(); head != b.savedHead {
			b.savedHead = head
			d.next.put(b.diskKey(m.headKey(b.partition)), head)
		}
		if !slices.Equal(b.version.ancestors, b.savedAncestors) {
			b.savedAncestors = b.version.ancestors
			d.next.put(b.diskKey(m.ancestorsKey(b.partition)), b.version.ancestorsValue())
		}
	}
	d.next, d.writing = d.writing, d.next
	d.taken++
	return d.writing.entries
}

// Written reports the outcome of writing the latest batch.
func (m *Machine) Written(now limiter.Instant, err error) {
	d := &m.disk
	d.suspect = err != nil
	m.sendAcks(d.writing.acks, err != nil)
	for len(d.syncs) > 0 && d.syncs[0].batch <= d.taken {
		m.finish(d.syncs[0], err)
		d.syncs = d.syncs[1:]
	}
	if err == nil {
		d.stored = d.taken
		d.writing.reset()
		for _, p := range m.waitingPartitions() {
			m.finishStored(p)
		}
		return
	}

	d.failed++

	// Later records build on these entries, so they must not reach the disk without them.
	for key, value := range d.next.entries {
		d.writing.put(key, value)
	}
	d.next.entries = d.writing.entries
	d.writing = batch{}
	for _, p := range m.waitingPartitions() {
		m.failWhere(now, p, err, func(c *Pending) bool { return c.batch > d.stored })
	}
}

// Writes counts writes that run one at a time.
type Writes struct {
	Begun, Failed uint64
	// Stored is the number of the latest write that has succeeded.
	Stored uint64
}

// TroubleSince reports whether a write has failed since an earlier count, or what was
// unwritten then still is.
func (w Writes) TroubleSince(earlier Writes) bool {
	return w.Failed > earlier.Failed || w.Stored < earlier.Begun
}

// Writes counts the batches so far.
func (m *Machine) Writes() Writes {
	return Writes{Begun: m.disk.taken, Failed: m.disk.failed, Stored: m.disk.stored}
}

// maxReusedBatch is the size up to which a batch keeps its memory.
const maxReusedBatch = 1024

func (b *batch) reset() {
	if len(b.entries)+len(b.acks) > maxReusedBatch {
		*b = batch{}
	}
	clear(b.entries)
	clear(b.acks)
	b.books = b.books[:0]
	b.wanted = false
}
