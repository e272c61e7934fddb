package limiter

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/invariants"
)

// An encoded state is a version byte followed by records, each beginning with its kind, in
// any order except for markers; see label_encode.go.
// Numbers are varints; hashes and IDs are 8 or 16 bytes. Instant.Mono times are
// relative to the time of encoding, and Instant.Wall times are absolute.
//
// Redis values, if there are any, are in a section before the version byte.
//
// The remaining lifetime of a counter may carry extras in its lowest bits:
// see [codec.AppendWithExtras].
//
// States are also stored: internal/store saves them, and changes them with [EditCounters],
// which expects the counters before all other records. Every later release must read version 1.
const stateVersion = 1

// Record kinds. A counter or cooldown uses its algorithm as its kind.
const (
	recordHolds   = 0x40 + iota // the open holds of a subject
	recordEnded                 // a hold that has ended
	recordHolders               // the holders of a concurrency limit
	recordCharges               // the open charges of a counter
	recordSettled               // a receipt that was settled
	recordGone                  // a deleted counter, a marker, or a part of an extension
	recordChanges               // marks the state as incremental; has no body
	recordBatch                 // which calls of a reconciled batch were charged
	recordEdited                // a listEdit; only in changes for a peer that is known to read it
)

// cellBytes is the approximate encoded size of a token bucket.
const cellBytes = 40

// writer encodes a snapshot, with monotonic times relative to now.
type writer struct {
	now int64 // Instant.Mono
	buf []byte
}

func (w *writer) byte(b byte)    { w.buf = append(w.buf, b) }
func (w *writer) number(n int64) { w.buf = binary.AppendUvarint(w.buf, uint64(n)) }

func (w *writer) fixed64(words ...uint64) {
	for _, word := range words {
		w.buf = binary.LittleEndian.AppendUint64(w.buf, word)
	}
}

// age writes the time elapsed since mono.
func (w *writer) age(mono int64) { w.number(max(w.now-mono, 0)) }

// deadline writes the time remaining until mono.
func (w *writer) deadline(mono int64) { w.number(max(mono-w.now, 0)) }

// wall writes an Instant.Wall.
func (w *writer) wall(t int64) { w.fixed64(uint64(t)) }

// encode returns the encoding of p, with times relative to now.
func (p *snapshot) encode(now Instant) []byte {
	return p.append(make([]byte, 0, 1+cellBytes*len(p.cells)), now)
}

// append appends the encoding of p to b.
func (p *snapshot) append(b []byte, now Instant) []byte {
	if invariants.Enabled {
		p.checkInvariants()
	}

	w := writer{now: now.Mono, buf: b}
	if len(p.values) > 0 {
		w.values(p.values)
	}
	w.byte(stateVersion)
	if p.incremental {
		w.byte(recordChanges)
	}

	for _, id := range p.deleted {
		w.byte(recordGone)
		w.counter(id)
	}
	w.labeledCells(p.cells, &p.logs)

	for i := range p.holds {
		w.holds(&p.holds[i])
	}
	for _, e := range p.ended {
		w.endedHold(e)
	}
	for i := range p.holders {
		w.holders(&p.holders[i])
	}
	for i := range p.charges {
		w.charges(&p.charges[i])
	}
	for _, c := range p.settled {
		w.settledCharge(c)
	}
	for i := range p.batches {
		w.batchRecord(&p.batches[i])
	}
	for i := range p.ids {
		w.id(&p.ids[i])
	}
	for i := range p.annexes {
		w.annex(&p.annexes[i])
	}

	if len(p.edits) > 0 {
		return appendEdits(w.buf, now, p.edits)
	}
	return w.buf
}

// counter writes a counter's algorithm and key.
func (w *writer) counter(id counterKey) {
	w.byte(byte(id.algorithm))
	w.fixed64(id.lo, id.hi)
}

// cell writes the record of a counter or cooldown.
func (w *writer) cell(e *cell, logs *logSlab) {
	w.counter(e.counter())
	life := e.expires.remaining(w.now)
	w.buf = codec.AppendWithExtras(w.buf, uint64(life), e.extras())

	if e.algorithm() == SlidingLog {
		w.log(loadLog(e.state), logs)
	} else {
		w.state(e.algorithm(), e.state)
	}
}

// extrasFlagsShift is the position of a cell's flags in its extras.
const extrasFlagsShift = 16

// extras returns the bits that are encoded with e's lifetime: its flags, above 16 bits for
// a bucket's pace or a cooldown's shortfall.
func (e *cell) extras() uint32 {
	low := uint32(e.pace)
	if e.algorithm()&cooldownBit != 0 {
		low = uint32(cooldownStateOf(e.state).shortfall())
	}
	return uint32(e.flags&^(dirty|cohortFlags))<<extrasFlagsShift | low
}

// state writes the state of a counter or cooldown, or the position of an open charge.
func (w *writer) state(a Algorithm, s state) {
	switch a {
	case TokenBucket, LeakyBucket:
		b := bucketOf(s)
		w.number(b.spent)
		w.number(b.fraction)
		w.age(b.last)
	case SlidingWindow:
		window := slidingStateOf(s)
		w.wall(window.start)
		w.number(window.current)
		w.number(window.previous)
	case SlidingLog:
		w.age(logPositionOf(s).at)
	case FixedWindow, Quota:
		window := windowStateOf(s)
		w.number(window.used)
		w.wall(window.end)
	case Concurrency: // has holders instead of a state
	default: // a cooldown
		cooldown := cooldownStateOf(s)
		w.age(cooldown.began)
		w.number(int64(cooldown.longest))
	}
}

// log writes the entries of g, oldest first, followed by a 0.
func (w *writer) log(g callLog, logs *logSlab) {
	if g.lone() {
		w.logEntry(g.loneAt, g.units)
	}
	for h, i := g.oldest, g.first; h != 0; h, i = logs.block(h).next, 0 {
		b := logs.block(h)
		for ; i < g.endIn(h); i++ {
			w.logEntry(b.at[i], b.unitsAt(i, g.wide))
		}
	}
	w.number(0)
}

// logEntry writes the units and the age of an entry.
//
// The format allows no number above maxNarrowUnits here. So any further units follow as entries of
// the same age, which are digits from 1 to maxNarrowUnits, the lowest first.
func (w *writer) logEntry(at, units int64) {
	w.number(min(units, maxNarrowUnits))
	w.age(at)
	for rest := units - maxNarrowUnits; rest > 0; rest = (rest - 1) / maxNarrowUnits {
		w.number((rest-1)%maxNarrowUnits + 1)
		w.age(at)
	}
}

// holds writes the record of one subject's open holds.
func (w *writer) holds(h *subjectHolds) {
	w.byte(recordHolds)
	w.fixed64(h.subject.Lo, h.subject.Hi)
	w.number(int64(len(h.open)))
	for i := range h.open {
		one := &h.open[i]
		w.fixed64(one.id.Hi, one.id.Lo)
		w.deadline(one.expires)
		w.number(int64(one.reserved))
		w.number(one.loanRate.count)
		w.number(one.loanRate.period)
		w.number(int64(len(one.units)))
		for _, u := range one.units {
			w.fixed64(u.tag)
			w.byte(byte(u.algorithm))
			w.number(u.cost)
		}
	}
}

func (w *writer) endedHold(e endedHold) {
	w.byte(recordEnded)
	w.fixed64(e.lo, e.id.Hi, e.id.Lo)
	w.age(e.at)
}

// holders writes the record of one concurrency limit's holders.
func (w *writer) holders(h *limitHolders) {
	w.byte(recordHolders)
	w.counter(h.counterKey)
	w.number(int64(len(h.holders)))
	for _, one := range h.holders {
		w.holder(one)
	}
	if n := len(h.holders); n > 0 {
		w.marker(marker{label: label{group: h.holders[n-1].group}, lo: h.lo, run: 1})
	}
}

func (w *writer) holder(h holder) {
	w.fixed64(h.lease.Hi, h.lease.Lo)
	w.buf = codec.AppendFlagged(w.buf, uint64(max(h.expires-w.now, 0)), h.inline)
}

// charges writes the record of one counter's open charges.
func (w *writer) charges(c *counterCharges) {
	w.byte(recordCharges)
	w.counter(c.counterKey)
	w.number(int64(len(c.open)))
	for i := range c.open {
		w.charge(c.algorithm, &c.open[i])
	}
}

func (w *writer) charge(a Algorithm, o *openCharge) {
	w.fixed64(o.id.Hi, o.id.Lo)
	w.deadline(o.until)
	w.number(o.cost)
	w.state(a, o.position)
}

func (w *writer) settledCharge(c settledCharge) {
	w.byte(recordSettled)
	w.fixed64(c.lo, c.id.Hi, c.id.Lo)
	left := min(c.ends-w.now, settledRetention) // a reader rejects a longer time
	w.buf = codec.AppendFlagged(w.buf, uint64(left), c.inline)
}

func (w *writer) batchRecord(b *batchRecord) {
	w.byte(recordBatch)
	w.fixed64(b.lo, b.sequence, b.number, b.charged)
	w.deadline(b.expires)
	if b.conserve {
		w.byte(1)
	} else {
		w.byte(0)
	}
}
