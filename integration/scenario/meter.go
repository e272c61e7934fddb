package scenario

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// meter checks admitted calls against a limit, independently of the limiter's own state. It adds
// up what was certainly admitted in an interval, and compares that with the limit.
//
// It checks each interval that begins and ends with an admission. A call that took time counts
// only in intervals that contain all of it, so the meter is never too strict.
type meter struct {
	limit *limiter.Limit
	// times is how many times the limit may be admitted, by as many counters.
	times int64
	// extra is what may be admitted beyond that.
	extra int64
	// firstCalls holds, by node, the largest call that a share too small for it has admitted.
	// Each may pass once per period in addition to the limit. If nil, there is no such
	// allowance.
	firstCalls map[string]int64
	spans      []span // in start order
}

// span is one admitted call. begun and ended are Unix times in nanoseconds.
type span struct{ begun, ended, cost int64 }

// tolerance is the precision of the limiter's durations.
const tolerance = time.Microsecond

// maxSpans bounds how far back the meter looks.
const maxSpans = 4096

// add records an admitted call. Calls are added in the order in which they end. The error
// describes an interval that exceeds the limit.
func (m *meter) add(begun, ended time.Time, cost int64) error {
	s := span{begun.UnixNano(), ended.UnixNano(), cost}
	at, _ := slices.BinarySearchFunc(m.spans, s, func(a, b span) int { return cmp.Compare(a.begun, b.begun) })
	m.spans = slices.Insert(m.spans, at, s)
	if len(m.spans) > maxSpans {
		m.spans = m.spans[len(m.spans)-maxSpans:]
	}
	switch m.limit.Algorithm {
	case limiter.TokenBucket, limiter.LeakyBucket:
		return m.checkBucket(s.ended)
	case limiter.SlidingWindow:
		return m.checkSlidingWindow(s.ended)
	case limiter.FixedWindow, limiter.Quota:
		if m.limit.Align == limiter.AlignEpoch {
			return m.checkWindow(s.ended, s.ended-s.ended%int64(m.limit.Period), 1)
		}
		// The start of a window is not visible from outside, but an interval of one
		// period overlaps at most two windows.
		return m.checkWindow(s.ended, s.ended-int64(m.limit.Period)+1, 2)
	case limiter.SlidingLog, limiter.Concurrency: // the units count for one period
	}
	return m.checkWindow(s.ended, s.ended-int64(m.limit.Period)+1, 1)
}

// checkBucket checks that no interval up to end admits more than the capacity plus the refill
// during that interval.
func (m *meter) checkBucket(end int64) error {
	sum := int64(0)
	for i := len(m.spans) - 1; i >= 0; i-- {
		s := m.spans[i]
		sum += s.cost
		if i > 0 && m.spans[i-1].begun == s.begun {
			continue
		}
		length := end - s.begun
		refill := mulDiv(uint64(length)+uint64(tolerance), uint64(m.times*m.limit.Count), uint64(m.limit.Period))
		if err := m.checkSum(sum, m.times*m.limit.Capacity()+int64(refill), time.Duration(length)); err != nil {
			return err
		}
	}
	return nil
}

// checkWindow checks that the units from start to end fit into the given number of windows.
func (m *meter) checkWindow(end, start, windows int64) error {
	return m.checkSum(m.between(start, end), m.times*windows*m.limit.Count, time.Duration(end-start))
}

// checkSlidingWindow checks that the current window's units, plus the weighted units of the
// previous window, do not exceed the count.
func (m *meter) checkSlidingWindow(end int64) error {
	period := int64(m.limit.Period)
	start := end - end%period
	current := m.between(start, end)
	previous := m.between(start-period, start-1)
	covered := mulDiv(uint64(start+period-end), uint64(previous), uint64(period))
	return m.checkSum(current+int64(covered), m.times*m.limit.Count, m.limit.Period)
}

// between adds up what was admitted from one instant to another, both included.
func (m *meter) between(from, to int64) int64 {
	sum := int64(0)
	for i := len(m.spans) - 1; i >= 0 && m.spans[i].begun >= from; i-- {
		if m.spans[i].ended <= to {
			sum += m.spans[i].cost
		}
	}
	return sum
}

func (m *meter) checkSum(sum, most int64, length time.Duration) error {
	most += m.extra
	for _, cost := range m.firstCalls {
		most += cost * int64(1+(length+tolerance)/m.limit.Period)
	}
	if sum <= most {
		return nil
	}
	return fmt.Errorf("%d units of limit %s (%v, %d per %v) within %v, at most %d", sum, m.limit.Name, m.limit.Algorithm, m.limit.Count, m.limit.Period, length, most)
}

// mulDiv returns a * b / c, rounded down. It returns math.MaxInt64 if that needs more than 64
// bits.
func mulDiv(a, b, c uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	if hi >= c {
		return 1<<63 - 1
	}
	quotient, _ := bits.Div64(hi, lo, c)
	return quotient
}
