package route

import (
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A tentative charge becomes final after its lapse, which is minLapse plus lapseRounds round trips.
const (
	minLapse = 100 * time.Millisecond
	// lapseRounds leaves a margin: making a charge and taking it back needs two round trips.
	lapseRounds = 4
	// roundMemory is how long the slowest round trip is used as the estimate for the next ones.
	roundMemory = int64(2 * time.Second)
	// lapseDivisor caps a longer lapse at a third of the deadline, so that the calls that wait for a
	// tentative charge to become final do not run out of time.
	lapseDivisor = 3
)

// forecast predicts from earlier requests whether owners will accept tentative charges, and how fast.
// It is only a hint, so concurrent updates may overwrite each other. The zero value is ready for use.
type forecast struct {
	// near is a hash table of the subjects whose last answer was near a limit. A subject evicts any other
	// that has the same cell.
	near [1 << 14]atomic.Uint32
	// slowestRound is the slowest recent round trip, in nanoseconds.
	slowestRound atomic.Int64
	// slowestUntil is the time (Instant.Mono) at which slowestRound is forgotten.
	slowestUntil atomic.Int64
}

// place returns subject's cell in f.near, and the value that stands for subject there.
func (f *forecast) place(subject limiter.Subject) (cell *atomic.Uint32, mark uint32) {
	cell = &f.near[subject.Hi%uint64(len(f.near))]
	mark = uint32(subject.Lo) | 1 // never 0, which means an empty cell
	return cell, mark
}

// isNear reports whether call is likely to find one of its limits without headroom.
func (f *forecast) isNear(call *limiter.Call) bool {
	for i := range call.Charges {
		// A small limit or a large cost leaves no headroom even in an unused counter.
		if c := &call.Charges[i]; !hasHeadroom(c, c.Limit.Capacity()) {
			return true
		}
	}
	cell, mark := f.place(call.Subject)
	return cell.Load() == mark
}

// hasHeadroom reports whether a counter with remaining units is far enough from its limit for c to be
// charged tentatively.
func hasHeadroom(c *limiter.Charge, remaining int64) bool {
	cost := c.Cost
	if c.Limit.Algorithm == limiter.Concurrency {
		cost = min(cost, 1)
	}
	return c.Limit.Soft || limiter.HasTentativeRoom(remaining, c.Limit.Capacity(), cost)
}

// learn records the answer to an ask.
func (f *forecast) learn(a *Ask) {
	near := false
	for i := range a.Results {
		r := &a.Results[i]
		near = near || !r.Allowed || !r.Source.Whole() || !hasHeadroom(&a.Call.Charges[i], r.Remaining)
	}
	f.set(a.Call.Subject, near)
}

// set records whether subject is near a limit. It writes only if that has changed.
func (f *forecast) set(subject limiter.Subject, near bool) {
	cell, mark := f.place(subject)
	switch marked := cell.Load() == mark; {
	case near && !marked:
		cell.Store(mark)
	case !near && marked:
		cell.Store(0)
	}
}

// noteRound records when the owners of a request were asked, and when all had answered.
func (f *forecast) noteRound(asked, answered int64) {
	if took := answered - asked; took >= f.recentRound(answered) {
		f.slowestRound.Store(took)
		f.slowestUntil.Store(answered + roundMemory)
	}
}

// recentRound returns the slowest recent round trip in nanoseconds, or 0 if there is none.
func (f *forecast) recentRound(now int64) int64 {
	if now >= f.slowestUntil.Load() {
		return 0
	}
	return f.slowestRound.Load()
}

// lapse returns the time within which a request expects to take back a tentative charge.
func (f *forecast) lapse(now int64, deadline time.Duration) time.Duration {
	longest := max(deadline/lapseDivisor, minLapse)
	round := time.Duration(f.recentRound(now))
	return min(minLapse+lapseRounds*round, longest)
}
