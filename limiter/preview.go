package limiter

import "errors"

// ErrNotReserved is returned by [Table.DoReserved] for a call that needs a
// reservation and has none. Nothing was charged.
var ErrNotReserved = errors.New("the charge of a durable limit is not reserved")

// Reservation is what a call would add to one durable counter.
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
func (t *Table) Preview(now Instant, call *Call, results []Result) []Reservation {
	if call.check(len(results)) != nil {
		return nil
	}
	s := t.shardOf(call.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !t.partitions.isOpen(t.partitions.of(call.Subject.Lo)) {
		return nil
	}
	now = t.advance(s, now.clamp())
	if s.book != nil {
		s.lapseLoans(call.Subject, now)
	}
	return s.preview(now, call, results)
}

// DoReserved is [Table.Do] for a call whose reservations are valid before until,
// a time of Instant.Wall. From then on, a call that would add to a durable
// counter fails with [ErrNotReserved]. No sketch counts the call.
func (t *Table) DoReserved(now Instant, until int64, call *Call, results []Result) error {
	if err := call.check(len(results)); err != nil {
		return err
	}
	now = now.clamp()
	err := t.do(now, until, call, results, false)
	if errors.Is(err, ErrFull) && t.reclaim(now) {
		err = t.do(now, until, call, results, false)
	}
	return err
}

func (s *shard) preview(now Instant, call *Call, results []Result) (all []Reservation) {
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
	return all
}

// wouldCharge reports whether call would charge or hold its costs.
func (s *shard) wouldCharge(now Instant, call *Call, results []Result) bool {
	switch call.Op {
	case Take, Acquire:
		s.expireFirst(now, call)
		return s.peek(now, call, results)
	case Hold:
		return s.peek(now, call, results)
	case Confirm, Occupy:
		return s.book == nil || !s.book.hasEnded(call.Hold)
	case Settle:
		return s.receipts == nil || !s.receipts.isSettled(call.Receipt.about(call.Subject))
	default:
		return false
	}
}
