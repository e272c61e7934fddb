package limiter

import "errors"

// ErrNotReserved is returned by [Table.DoReserved] for a call that needs a
// reservation and has none. Nothing was charged.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
var ErrNotReserved = errors.New("the charge of a durable limit is not reserved")

// Reservation is what a call would add to one durable counter.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
type Reservation struct {
	// Charge is the index in [Call.Charges].
	Charge int
	// Units is what would be charged or held, at least 1.
	Units int64
	// Window is the counter before the call. If it is unused, End is the end of
	// the window that the call would open.
	Window Window
}

// Preview returns what call would add to durable counters at now, so that the
// caller can store it before [Table.DoReserved] charges it. It returns nothing
// for a call that is denied or invalid. It charges nothing and overwrites results.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
func (t *Table) Preview(now Instant, call *Call, results []Result) []Reservation {
	return t.preview(make([]Reservation, 0, 2), now, call, results) // once inlined, this allocates nothing
}

// preview implements Preview, appending to the empty slice needs.
func (t *Table) preview(needs []Reservation, now Instant, call *Call, results []Result) []Reservation {
	simple := len(results) == 1 && call.isSimpleTake()
	if !simple && call.validate(len(results)) != nil {
		return nil
	}

	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !t.partitions.isOpen(t.partitions.of(call.Subject.Lo)) {
		return nil
	}

	now = t.advance(s, now.clamp())
	if s.holds != nil {
		s.expireLoans(call.Subject, now)
	} else if simple && !s.hasPauses(now) {
		if w, ok := s.windowWithRoom(now, call); ok {
			return append(needs, Reservation{Units: call.Charges[0].Cost, Window: w})
		}
	}
	return s.preview(needs, now, call, results)
}

// windowWithRoom is the fast path of [Table.Preview] for a simple take. It returns the
// call's counter if that is durable, in an open window, and would be charged.
func (s *shard) windowWithRoom(now Instant, call *Call) (w Window, ok bool) {
	c := &call.Charges[0]
	at := s.find(call.Subject, c)
	if at < 0 || !c.Limit.Durable || !c.Limit.Algorithm.Windowed() {
		return w, false
	}

	e := s.slots.at(at)
	w = Window{Used: e.state.a, End: e.state.b}
	isOpen := w.Used > 0 && now.Wall < w.End
	room := min(c.Limit.Count, MaxCount) - w.Used
	return w, isOpen && c.Cost > 0 && c.Cost <= room
}

// DoReserved is like [Table.Do] for a call whose reservations expire at until, an
// Instant.Wall. From then on, a call that would add to a durable counter fails with
// [ErrNotReserved]. DoReserved never falls back to a sketch.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
func (t *Table) DoReserved(now Instant, until int64, call *Call, results []Result) error {
	now = now.clamp()
	if len(results) == 1 && call.isSimpleTake() {
		decided := t.takeFast(now, until, call, &results[0])
		if decided {
			return nil
		}
	}

	if err := call.validate(len(results)); err != nil {
		return err
	}

	err := t.do(now, until, call, results, false)
	if errors.Is(err, ErrFull) {
		freed := t.reclaim(now)
		if freed {
			err = t.do(now, until, call, results, false)
		}
	}
	return err
}

// TakeWithin is like [Table.Do] for a take whose durable counters are stored in advance.
// marks holds the stored window for each charge. If the call would take a durable counter
// past its mark or into another window, has an ID or thresholds, or cannot be decided, TakeWithin
// charges nothing and reports false. Otherwise it leaves the new counts in marks.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
func (t *Table) TakeWithin(now Instant, call *Call, results []Result, marks []Window) bool {
	simple := len(results) == 1 && call.isSimpleTake()
	if !simple {
		plainTake := call.Op == Take && !call.Loan.isSet() && call.ID == (CallID{})
		if !plainTake || call.validate(len(results)) != nil || call.notifies() {
			return false
		}
	}

	partition := t.partitions.of(call.Subject.Lo)
	s := t.shard(partition)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !t.partitions.isOpen(partition) {
		return false
	}

	now = t.advance(s, now.clamp())
	if s.holds != nil {
		s.expireLoans(call.Subject, now)
		s.updateLoanRates(call)
	}

	if !s.fitsMarks(now, call, marks) {
		return false
	}
	if err := s.take(now, call, results); err != nil {
		return false
	}
	if anyDenied(results) {
		return true // the call is decided, and the counts are unchanged
	}

	for i := range marks {
		marks[i].Used += call.Charges[i].Cost
	}
	return true
}

// fitsMarks reports whether each durable counter of call is in the window of its mark,
// and would stay within it or deny the call. It replaces the marks with the counts.
func (s *shard) fitsMarks(now Instant, call *Call, marks []Window) bool {
	for i := range call.Charges {
		c := &call.Charges[i]
		mark := &marks[i]
		if !c.Limit.Durable {
			continue
		}

		at := s.find(call.Subject, c)
		if at < 0 || !c.Limit.Algorithm.Windowed() {
			return false
		}

		used := s.slots.at(at).state.a
		end := s.slots.at(at).state.b
		inMarkedWindow := used != 0 && end == mark.End && now.Wall < end
		if !inMarkedWindow {
			return false
		}

		// A call that the limit denies charges nothing, so it cannot pass the mark.
		exceedsMark := c.Cost > mark.Used-used
		limitAdmits := c.Limit.Soft || c.Cost <= c.Limit.Count-used
		if exceedsMark && limitAdmits {
			return false
		}

		mark.Used = used
	}
	return true
}

// preview appends the reservations that call needs to the empty slice all. It returns nil for none.
func (s *shard) preview(all []Reservation, now Instant, call *Call, results []Result) []Reservation {
	if !s.wouldCharge(now, call, results) {
		return nil
	}

	for i := range call.Charges {
		c := &call.Charges[i]
		r := Reservation{Charge: i, Units: min(c.Cost, maxSpent)}
		if call.Op == Settle {
			r.Units -= call.Charged
		}
		if !c.Limit.Durable || !c.Limit.Algorithm.Windowed() || r.Units <= 0 {
			continue
		}
		if at := s.find(call.Subject, c); at >= 0 {
			e := s.slots.at(at)
			r.Window = Window{Used: e.state.a, End: e.state.b}
		}
		if r.Window.Used == 0 || r.Window.End <= now.Wall {
			r.Window = Window{End: c.Limit.windowEnd(now.Wall)}
		}
		all = append(all, r)
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// wouldCharge reports whether call would charge or hold its costs.
func (s *shard) wouldCharge(now Instant, call *Call, results []Result) bool {
	if call.Op != Settle && s.findID(now, call) != nil {
		return false // a repeat is not charged
	}

	switch call.Op {
	case Take, Acquire:
		s.rebuildIfNeeded(now, call)
		return s.peek(now, call, results)
	case Hold:
		return s.peek(now, call, results)
	case Confirm, Occupy:
		return !s.holdHasEnded(call.Hold)
	case Settle:
		return !s.isSettled(call)
	default:
		return false
	}
}
