package limiter

import "math"

// A recordEdited has a counter, one of these kinds, and the fields of that edit. Such records travel
// between nodes, but are never stored.
const (
	kindLogPushed = iota
	kindLogRefunded
	kindLogSummary
	kindHolderAdded
	kindHolderRemoved
	kindChargeOpened
	kindChargeClosed
	kindChargeRefunded
	kindChargesDrained
)

// appendEdits appends the records of edits to b. A writer that is passed to an interface's method
// escapes to the heap. Using a separate one here saves that allocation in states without edits.
func appendEdits(b []byte, now Instant, edits []counterEdit) []byte {
	w := &writer{now: now.Mono, buf: b}
	for _, e := range edits {
		w.byte(recordEdited)
		w.counter(e.counter)
		e.write(w, e.counter.algorithm)
		w.marker(marker{label: labelOfEdit(e.listEdit), lo: e.counter.lo, run: 1})
	}
	return w.buf
}

// labelOfEdit returns the label that an edit carries, or the zero label.
func labelOfEdit(edit listEdit) label {
	switch e := edit.(type) {
	case logSummary:
		return e.label
	case holderAdded:
		return label{group: e.group}
	}
	return label{}
}

func (e logPushed) write(w *writer, _ Algorithm) {
	w.byte(kindLogPushed)
	w.age(e.at)
	w.number(e.units)
	w.number(int64(e.origin))
}

func (e logRefunded) write(w *writer, _ Algorithm) {
	w.byte(kindLogRefunded)
	w.fixed64(e.receipt.Hi, e.receipt.Lo)
	w.number(e.units)
}

func (e logSummary) write(w *writer, _ Algorithm) {
	w.byte(kindLogSummary)
	w.number(e.units)
	w.number(e.expires.remaining(w.now))
}

func (e holderAdded) write(w *writer, _ Algorithm) {
	w.byte(kindHolderAdded)
	w.holder(holder(e))
}

func (e holderRemoved) write(w *writer, _ Algorithm) {
	w.byte(kindHolderRemoved)
	w.fixed64(e.Hi, e.Lo)
}

func (e chargeOpened) write(w *writer, a Algorithm) {
	w.byte(kindChargeOpened)
	w.charge(a, (*openCharge)(&e))
}

func (e chargeClosed) write(w *writer, _ Algorithm) {
	w.byte(kindChargeClosed)
	w.fixed64(e.Hi, e.Lo)
}

func (e chargeRefunded) write(w *writer, _ Algorithm) {
	w.byte(kindChargeRefunded)
	w.fixed64(e.receipt.Hi, e.receipt.Lo)
	w.number(e.period)
	w.number(e.units)
	w.number(e.fraction)
}

func (chargesDrained) write(w *writer, _ Algorithm) { w.byte(kindChargesDrained) }

// edit reads an edit of a counter with the algorithm a. It fails if the counter has no such list.
func (r *reader) edit(a Algorithm) listEdit {
	hasCharges := a.known() && a != Concurrency
	kind := r.Uint8()

	switch {
	case kind == kindLogPushed && a == SlidingLog:
		return logPushed{
			at:     r.age(math.MaxInt64),
			units:  max(r.number(math.MaxInt64), 1), // a log has no empty entries
			origin: Origin(r.number(int64(OriginEnvoy))),
		}
	case kind == kindLogRefunded && a == SlidingLog:
		return logRefunded{receipt: r.receiptID(), units: r.number(maxSpent)}
	case kind == kindLogSummary && a == SlidingLog:
		units := r.number(maxSpent)
		life := r.number(math.MaxInt64)
		return logSummary{units: units, expires: tickAfter(r.now, life), label: r.marker(1).label}
	case kind == kindHolderAdded && a == Concurrency:
		h := r.holder()
		h.group = r.marker(1).group
		return holderAdded(h)
	case kind == kindHolderRemoved && a == Concurrency:
		return holderRemoved(r.leaseID())
	case kind == kindChargeOpened && hasCharges:
		return chargeOpened(r.charge(a))
	case kind == kindChargeClosed && hasCharges:
		return chargeClosed(r.receiptID())
	case kind == kindChargeRefunded && a.isBucket():
		e := chargeRefunded{receipt: r.receiptID()}
		e.period = r.number(maxPeriod)
		e.units = r.number(maxSpent)
		e.fraction = r.number(e.period)
		return e
	case kind == kindChargesDrained && a.isBucket():
		return chargesDrained{}
	default:
		r.Fail()
		return nil
	}
}
