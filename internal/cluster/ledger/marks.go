package ledger

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Release 0.3 stores and replicates marks: counters, IDs and receipts without a version, each by itself.
// A mark is an entry without Extra. This file has all that the ledger does for that release.

// IsMark reports whether release 0.3 knows entries with such a key.
func IsMark(key Key) bool { return key.Algorithm.Windowed() || key.IsCallRecord() }

// KeepMarks says whether to record receipts as marks too, because a node of release 0.3 may inherit them.
func (m *Machine) KeepMarks(keep bool) { m.keepsMarks = keep || m.o.StoresOnlyMarks }

// Marks returns the book in the form that release 0.3 knows.
func (b *Book) Marks(now limiter.Instant) []Entry {
	marks := b.missingMarks(now.Wall)
	for key, value := range b.entries.all {
		if IsMark(key) {
			marks = append(marks, Entry{key, value})
		}
	}
	return marks
}

// missingMarks returns the marks of the receipts that were opened or settled while no node needed marks.
func (b *Book) missingMarks(now int64) (marks []Entry) {
	add := func(key Key, units, end int64) {
		if units > 0 && end > now && !b.entries.get(key).Exists() {
			marks = append(marks, Entry{key, Value{End: end, Units: units}})
		}
	}
	resets := b.resets()
	for key, value := range b.entries.all {
		if key.Algorithm != kindReceipt {
			continue
		}
		r := receiptOf(key, value)
		if r.markHi == 0 {
			continue
		}
		subject := limiter.Subject{Hi: r.markHi, Lo: key.Subject.Lo}
		end := r.checkedAt + receiptLife
		if r.flags&receiptSettled != 0 {
			add(Key{Subject: subject, Algorithm: kindMarkedSettlement}, 1, end)
			continue
		}
		for _, c := range r.charges {
			if !c.isErasedBy(resets[keyLimit{subject.Lo, c.tag}], now) {
				add(Key{Subject: subject, Tag: c.tag, Algorithm: kindMarkedCharge}, c.units, min(c.end, end))
			}
		}
	}
	return marks
}

// MarkReceipts precedes an owner's snapshot for release 0.3. It adds the missing marks in a record, so
// that later calls update them, and the other replicas keep them if that release becomes the owner.
func (m *Machine) MarkReceipts(now limiter.Instant, p int) {
	d := m.beginWithoutLease(now, p)
	if d == nil {
		return
	}
	for _, mark := range d.h.missingMarks(now.Wall) {
		d.set(mark.Key, mark.Value)
	}
	if len(d.changed) > 0 {
		m.forbidRollback(p) // which would leave the marks behind
		d.publish()
	}
}

// AppendToState adds e to the encoded state of a table, if it is a counter; see [limiter.AppendPinned].
func (e Entry) AppendToState(state []byte, now limiter.Instant) []byte {
	if !e.Key.Algorithm.Windowed() {
		return state
	}
	return limiter.AppendPinned(state, now, e.Key, counterOf(e.Value))
}

func markValue(w limiter.Window) Value {
	if w.Used <= 0 {
		return Value{}
	}
	return Value{End: w.End, Units: w.Used}
}

// BookOfMarks returns the book for the marks of a snapshot or a stray.
func (m *Machine) BookOfMarks(marks []limiter.WindowCount) *Book {
	b := new(Book)
	for _, mark := range marks {
		if IsMark(mark.ID) {
			b.put(mark.ID, markValue(mark.Window))
		}
	}
	if b.entries.len() > 0 {
		b.version = m.unorderedVersion()
	}
	return b
}

// ReceiveMark stores an owner's mark at a replica. Unless lower is set, it only raises the count.
func (m *Machine) ReceiveMark(p int, mark limiter.WindowCount, lower bool) {
	h := m.holding(p)
	old := h.entries.get(mark.ID)
	if !IsMark(mark.ID) || (!lower && old.End == mark.End && old.Units >= mark.Used) {
		return
	}
	m.forgetOrder(h)
	m.set(&h.storedBook, mark.ID, markValue(mark.Window))
}

// forgetOrder is for a book whose owner runs release 0.3. That keeps only the marks up to date.
func (m *Machine) forgetOrder(h *holding) {
	if h.version.head.Chain != noChain {
		for key := range h.entries.all {
			if key.Algorithm == kindReceipt || key.Algorithm == kindReceiptsSince || key.Algorithm == kindSavedSpans {
				m.set(&h.storedBook, key, Value{})
			}
		}
	}
	h.version = m.unorderedVersion()
	m.saveVersion(&h.storedBook)
}

// DropReserves is called before the Apply of a handoff from release 0.3. Its marks include units
// that it has only reserved, whereas the table now has the exact counts.
func (m *Machine) DropReserves(p int) {
	h := m.holding(p)
	for key, value := range h.entries.all {
		if key.Algorithm.Windowed() {
			exact := markValue(m.o.Table.Window(key))
			if exact.Units != value.Units || exact.End != value.End {
				m.set(&h.storedBook, key, exact)
			}
		}
	}
}

// ShareCounts gives a table the counters of a partition that this node has handed to release 0.3.
// That release sends only later changes, and DropReserves needs them all.
func (m *Machine) ShareCounts(now limiter.Instant, p int, table *limiter.Table) {
	for key, value := range m.Entries(p) {
		_ = table.Update(now, p, Entry{key, value}.AppendToState(nil, now)) // other kinds make no state
	}
}

// addReceiptOfID completes a refund that names only its check's ID, as those of release 0.3 do. If the
// check's receipt stayed open, a repeat of the check would be free.
func (d *draft) addReceiptOfID() {
	id := d.findCallID()
	if d.call.Receipt != (limiter.ReceiptID{}) || id.End&idReceipt == 0 {
		return
	}

	// The ID has the low 32 bits of the receipt's expiry in ms, which is within hours of now.
	now := d.now.Wall / int64(time.Millisecond)
	expiry := now + int64(int32(id.receipt()-uint32(now)))
	call := *d.call
	call.Receipt = limiter.ReceiptID{Hi: call.ID.Hi, Lo: uint64(expiry)}
	d.call = &call
}

func (d *draft) markedKey(kind limiter.Algorithm, tag uint64) Key {
	return Key{Subject: d.call.ReceiptSubject(), Tag: tag, Algorithm: kind}
}

func (d *draft) setMarkedCharges(charges []charge) {
	for _, c := range charges {
		mark := limiter.Window{Used: c.units, End: min(c.end, d.now.Wall+receiptLife)}
		d.set(d.markedKey(kindMarkedCharge, c.tag), markValue(mark))
	}
}

func (d *draft) dropMarkedCharges() {
	for _, c := range d.durableCharges {
		d.set(d.markedKey(kindMarkedCharge, c.Tag), Value{})
	}
}

func (d *draft) setMarkedSettlement() {
	d.set(d.markedKey(kindMarkedSettlement, 0), Value{End: d.now.Wall + receiptLife, Units: 1})
}

// voidMarkedCharges deletes the open charges of a counter that is reset.
func (d *draft) voidMarkedCharges(c *limiter.Charge) {
	for key := range d.h.entries.all {
		if key.IsChargeOf(c.ID(d.call.Subject)) {
			d.set(key, Value{})
		}
	}
}

// findMarkedReceipt returns what the marks say of the call's receipt. The table has the receipts
// of release 0.2, and those that a handoff brought before their marks.
func (d *draft) findMarkedReceipt() (charges []charge, settled bool) {
	inTable := d.m.o.Table.CallRecords(d.now, d.call)
	find := func(key Key) Value {
		if i := slices.IndexFunc(inTable, func(r limiter.WindowCount) bool { return r.ID == key }); i >= 0 {
			return markValue(inTable[i].Window)
		}
		return d.live(key)
	}
	for i, c := range d.durableCharges {
		if mark := find(d.markedKey(kindMarkedCharge, c.Tag)); mark.End > d.now.Wall {
			charges = append(charges, charge{tag: c.Tag, units: mark.Units, end: max(d.limits[i].End, mark.End), resetAt: d.resetAt(c)})
		}
	}
	return charges, find(d.markedKey(kindMarkedSettlement, 0)).Exists()
}
