package limiter

import "math"

// A recordEdited has a counter, one of these kinds, and the fields of that edit. Such records travel
// between nodes, but are never stored.
const (
	kindLogPushed = iota
	kindLogRefunded
	kindLogKept
	kindHolderAdded
	kindHolderRemoved
	kindChargeOpened
	kindChargeClosed
	kindChargeRefunded
	kindChargesDrained
)

// appendEdits appends the records of edits to b. It has a writer of its own, because that escapes to the heap.
func appendEdits(b []byte, now Instant, edits []counterEdit) []byte {
	w := &writer{now: now.Mono, buf: b}
	for _, e := range edits {
		w.byte(recordEdited)
		w.counter(e.counter)
		e.write(w, e.counter.algorithm)
	}
	return w.buf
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

func (e logKept) write(w *writer, _ Algorithm) {
	w.byte(kindLogKept)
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
	switch kind := r.Uint8(); {
	case kind == kindLogPushed && a == SlidingLog:
		return logPushed{at: r.age(math.MaxInt64), units: max(r.number(math.MaxInt64), 1), origin: Origin(r.number(int64(OriginEnvoy)))}
	case kind == kindLogRefunded && a == SlidingLog:
		return logRefunded{receipt: ReceiptID{r.Uint64(), r.Uint64()}, units: r.number(maxSpent)}
	case kind == kindLogKept && a == SlidingLog:
		return logKept{units: r.number(maxSpent), expires: tickAfter(r.now, r.number(math.MaxInt64))}
	case kind == kindHolderAdded && a == Concurrency:
		return holderAdded(r.holder())
	case kind == kindHolderRemoved && a == Concurrency:
		return holderRemoved{r.Uint64(), r.Uint64()}
	case kind == kindChargeOpened && hasCharges:
		return chargeOpened(r.charge(a))
	case kind == kindChargeClosed && hasCharges:
		return chargeClosed{r.Uint64(), r.Uint64()}
	case kind == kindChargeRefunded && a.isBucket():
		e := chargeRefunded{receipt: ReceiptID{r.Uint64(), r.Uint64()}}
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
