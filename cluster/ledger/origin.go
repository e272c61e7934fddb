package ledger

import (
	"cmp"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// origin helps to show that two books have no usage in common. Their versions alone cannot show that,
// because a restore copies counts without their version, and damage shortens a version.
type origin struct {
	// chain is the cluster in which the book began empty, and began is a time before its first record.
	// Both are 0 if an earlier release began it.
	chain uint64
	began int64
	// imported is when the book last got counts that its version does not account for, or 0.
	imported int64
	// described is since when the book has kept the descriptions of billed policies. It is fromTheStart if no
	// earlier release has written the book, and 0 until this release has reviewed it. An addend does not have it.
	described int64
}

const fromTheStart = 1

func (f *fields) origin() origin {
	return origin{chain: f.next(), began: int64(f.next()), imported: int64(f.next())}
}

func (o origin) append(b []byte) []byte {
	return appendFields(b, o.chain, uint64(o.began), uint64(o.imported))
}

func originOf(v Value) origin {
	f := fields{v.Extra}
	o := f.origin()
	o.described = int64(f.next())
	return o
}

func (o origin) value() Value {
	return Value{End: never, Extra: string(appendFields(o.append(nil), uint64(o.described)))}
}

// mayOverlap reports whether one book may have started from the other, or imported its counts.
func (o origin) mayOverlap(other origin) bool {
	return o.chain == other.chain || o.mayHaveImported(other) || other.mayHaveImported(o)
}

func (o origin) mayHaveImported(from origin) bool { return o.imported != 0 && o.imported >= from.began }

// with returns the origin of a book that has merged another.
func (o origin) with(other origin) origin {
	merged := origin{chain: o.chain, began: min(o.began, other.began), imported: max(o.imported, other.imported)}
	if o.described != 0 && other.described != 0 {
		merged.described = max(o.described, other.described)
	}
	return merged
}

// findOriginKey is Machine.originKey for a book whose partition is not known. It returns the zero Key if
// the book has no such entry.
func (b *Book) findOriginKey() Key {
	for key := range b.entries.all {
		if isOriginKey(key) {
			return key
		}
	}
	return Key{}
}

// beganEmpty reports whether the book has an origin of its own, but no record yet.
func (b *Book) beganEmpty() bool { return !b.version.hasRecords() && b.findOriginKey() != Key{} }

// isBlank reports whether a book of a cluster has yet to get its first record.
func (m *Machine) isBlank(h *holding) bool {
	return !h.version.hasRecords() && !h.version.damaged && m.authority != nil
}

// noteBeginning records that a blank book begins in the cluster of its owner. It returns the changed entry.
func (m *Machine) noteBeginning(h *holding, now int64) Entry {
	o := originOf(h.entries.get(m.originKey(h.partition)))
	o.chain = m.chain
	o.described = fromTheStart
	founded := m.authority.Config(ownership.Primary).Chain.Founded
	o.began = cmp.Or(o.began, min(founded, now)) // the founder's clock may have been ahead
	return m.setOrigin(&h.storedBook, o)
}

// noteImport records that b has got counts from before a time without their version. It returns the changed entry.
func (m *Machine) noteImport(b *storedBook, before int64) Entry {
	o := originOf(b.entries.get(m.originKey(b.partition)))
	if !b.version.hasRecords() {
		o.described = fromTheStart
	}
	o.imported = max(o.imported, before)
	return m.setOrigin(b, o)
}

func (m *Machine) setOrigin(b *storedBook, o origin) Entry {
	e := Entry{m.originKey(b.partition), o.value()}
	m.set(b, e.Key, e.Value)
	return e
}

// noteBeginning and noteImport bypass draft.set, so that the rollback of a call leaves the origin alone.
func (d *draft) noteBeginning() {
	e := d.m.noteBeginning(d.h, d.now.Wall)
	d.changed = append(d.changed, e)
}

func (d *draft) noteImport() {
	e := d.m.noteImport(&d.h.storedBook, d.now.Wall)
	d.changed = append(d.changed, e)
}
