package route

import (
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/headroom"
	"github.com/murmurate/murmurate/limiter"
)

// A tentative charge lapses after minLapse and lapseRounds times the slowest recent round. Taking it
// back needs two rounds.
const (
	minLapse    = 100 * time.Millisecond
	lapseRounds = 4
	// The slowest round is forgotten by a part in roundDecay with each faster one.
	roundDecay = 16
)

// forecast predicts from earlier requests how tentative charges will fare. Concurrent updates may
// overwrite each other. The zero value is ready for use.
type forecast struct {
	// near has a mark for each subject whose last answer lacked headroom, unless another has taken its place.
	near         [1 << 14]atomic.Uint32
	slowestRound atomic.Int64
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

// noteRound records how long the owners of a request took to answer.
func (f *forecast) noteRound(took time.Duration) {
	slowest := f.slowestRound.Load()
	f.slowestRound.Store(max(int64(took), slowest-slowest/roundDecay))
}

// lapse returns the time within which a request expects to take back a tentative charge.
func (f *forecast) lapse() time.Duration {
	return minLapse + lapseRounds*time.Duration(f.slowestRound.Load())
}
