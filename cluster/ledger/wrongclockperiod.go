package ledger

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// Period is a period of a counter other than its current one, kept in case a clock was wrong.
// A Period without usage deletes the stored one.
type Period struct {
	limiter.Window
	Retirement
}

// Retirement says how a period stopped being the current one. Its binary form is stored.
type Retirement struct {
	// Future is set if the clock went back into an earlier period, and unset if the period ended.
	Future bool
	// Clock is a time, in Unix ns, at which a past period had ended or a future one had begun.
	Clock int64
	// Successor is the period that took over, with the count that it started from. It may be zero.
	Successor limiter.Window
}

// Entry returns the entry for p, which is a period of counter.
func (p Period) Entry(counter Key) Entry {
	extra, _ := binary.Append(nil, binary.LittleEndian, p.Retirement) // it has a fixed size
	return Entry{periodKey(counter, p.End), Value{End: p.End, Units: p.Used, Extra: string(extra)}}
}

// Period is the inverse of [Period.Entry]. ok is false for other kinds of entries.
func (e Entry) Period() (counter Key, p Period, ok bool) {
	if !e.kind().isPeriod() {
		return counter, p, false
	}
	var r Retirement
	_, _ = binary.Decode([]byte(e.Extra), binary.LittleEndian, &r) // a deletion has none
	return counterOfPeriod(e.Key, e.End), Period{e.window(), r}, true
}

func (p Period) deletion() Period { return Period{End: p.End} }

func byEnd(a, b Period) int { return cmp.Compare(a.End, b.End) }

// absorb adds the usage of other to p, except the part that p includes already.
func (p *Period) absorb(other limiter.Window) {
	if other.End == p.Successor.End {
		other.Used -= p.Successor.Used
	}
	p.Used += min(max(other.Used, 0), limiter.MaxCount)
}

// resolvePeriods returns the period in which a counter goes on after a start, and the changes to its
// other periods, in order. stored is the counter, which may be zero or have ended. open are its other
// periods that end after now.
//
// When a counter moves from one period to another, either clock may have been the wrong one. So the
// calls since the previous move are added to the period that takes over.
func resolvePeriods(stored limiter.Window, open []Period, now int64) (current limiter.Window, changes []Period) {
	current = stored
	var past []Period
	for _, p := range slices.SortedFunc(slices.Values(open), byEnd) {
		switch {
		case !p.Future:
			past = append(past, p)
		case p.Clock <= now && current.End <= now: // the clock has returned to p
			if stored.End == p.Successor.End {
				p.absorb(stored)
			}
			current = p.Window
			changes = append(changes, p.deletion())
			if stored.Used > 0 {
				changes = append(changes, Period{stored, Retirement{Clock: now, Successor: current}})
			}
		}
	}
	if len(past) == 0 {
		return current, changes
	}

	// The clock has gone back. The earliest period takes over, and the others wait for their time.
	if current.End > now {
		past = slices.DeleteFunc(past, func(p Period) bool { return p.End == current.End })
		past = append(past, Period{current, Retirement{Clock: current.End}})
		slices.SortFunc(past, byEnd)
	}
	earliest := past[0]
	for _, later := range past[1:] {
		earliest.absorb(later.Window)
	}
	for i := 1; i < len(past); i++ {
		begunAt := past[i-1].Clock // the period before it had ended by then
		future := Retirement{Future: true, Clock: begunAt, Successor: earliest.Window}
		changes = append(changes, Period{past[i].Window, future})
	}
	changes = append(changes, earliest.deletion())
	return earliest.Window, changes
}
