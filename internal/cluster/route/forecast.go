package route

import (
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/headroom"
	"github.com/murmurate/murmurate/limiter"
)

// A tentative charge becomes final after minLapse and lapseRounds times the slowest round trip of the
// last roundMemory. Taking it back needs two.
const (
	minLapse    = 100 * time.Millisecond
	lapseRounds = 4
	roundMemory = int64(2 * time.Second)
	// lapseDivisor keeps that time below the part of the deadline for which other calls wait.
	lapseDivisor = 3
)

// forecast predicts from earlier requests how tentative charges will fare. Concurrent updates may
// overwrite each other. The zero value is ready for use.
type forecast struct {
	// near has a mark for each subject whose last answer lacked headroom, unless another has taken its place.
	near [1 << 14]atomic.Uint32
	// slowestRound counts until slowestUntil, an Instant.Mono.
	slowestRound, slowestUntil atomic.Int64
}

func (f *forecast) place(subject limiter.Subject) (cell *atomic.Uint32, mark uint32) {
	return &f.near[subject.Hi%uint64(len(f.near))], uint32(subject.Lo) | 1
}

// isNear reports whether call is likely to find one of its limits without headroom.
func (f *forecast) isNear(call *limiter.Call) bool {
	for i := range call.Charges {
		if c := &call.Charges[i]; !hasHeadroom(c, c.Limit.Capacity()) {
			return true
		}
	}
	cell, mark := f.place(call.Subject)
	return cell.Load() == mark
}

func hasHeadroom(c *limiter.Charge, remaining int64) bool {
	cost := c.Cost
	if c.Limit.Algorithm == limiter.Concurrency {
		cost = min(cost, 1)
	}
	return c.Limit.Soft || headroom.Enough(remaining, c.Limit.Capacity(), cost)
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

func (f *forecast) recentRound(now int64) int64 {
	if now >= f.slowestUntil.Load() {
		return 0
	}
	return f.slowestRound.Load()
}

// lapse returns the time within which a request expects to take back a tentative charge.
func (f *forecast) lapse(now int64, deadline time.Duration) time.Duration {
	longest := max(deadline/lapseDivisor, minLapse)
	return min(minLapse+lapseRounds*time.Duration(f.recentRound(now)), longest)
}
