package policy

import (
	"math/big"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// neverDenies reports whether l admits everything that stricter admits, which makes l
// redundant. It returns false if it cannot tell.
func neverDenies(l, stricter *limiter.Limit) bool {
	if stricter.Count == 0 { // a deliberate block; l applies once it is removed
		return false
	}
	if l.Soft || stricter.Soft || l.NotifyAt[0] != 0 || l.Calendar == limiter.Lifetime || stricter.Calendar == limiter.Lifetime {
		return false // these limits report usage, or are topped up
	}
	if isConcurrency(*l) || isConcurrency(*stricter) { // request durations are unknown
		return isConcurrency(*l) && isConcurrency(*stricter) && stricter.Count <= l.Count
	}
	if sameWindows(l, stricter) && !l.Algorithm.Properties().Queues {
		return stricter.Count <= l.Count && stricter.Capacity() <= l.Capacity()
	}
	e := envelopeOf(stricter)
	switch l.Algorithm {
	case limiter.TokenBucket:
		return e.burst <= l.Capacity() && e.slowerThan(l)
	case limiter.SlidingLog:
		return e.within(l.Period, l.Count, 0)
	case limiter.SlidingWindow:
		// At fraction f of the current window, the estimate is (1-f) of the previous
		// window plus all of the current one, so at most
		// (1-f)(burst + rate p) + burst + rate f p.
		return e.within(l.Period, l.Count, e.burst)
	case limiter.FixedWindow, limiter.Quota:
		if windowsNest(stricter, l) {
			return product(stricter.Count, int64(l.Period/stricter.Period)).Cmp(big.NewInt(l.Count)) <= 0
		}
		_, longest := windowLengths(l)
		return e.within(longest, l.Count, 0)
	case limiter.LeakyBucket: // it also delays requests, so it is never redundant
	case limiter.Concurrency: // see above
	}
	return false
}

// sameWindows reports whether a and b differ in count and burst only.
func sameWindows(a, b *limiter.Limit) bool {
	return a.Algorithm == b.Algorithm && a.Period == b.Period && a.Align == b.Align && a.Calendar == b.Calendar &&
		a.Zone.String() == b.Zone.String() && max(a.Anchor, 1) == max(b.Anchor, 1) && a.StartsAt == b.StartsAt
}

// windowsNest reports whether each window of outer consists of whole windows of inner.
func windowsNest(inner, outer *limiter.Limit) bool {
	return inner.Algorithm.Windowed() && inner.Align == limiter.AlignEpoch && outer.Align == limiter.AlignEpoch &&
		outer.Period%inner.Period == 0
}

// envelope is an upper bound on what a limit admits: burst + t*count/period in any
// interval t.
type envelope struct {
	burst, count int64
	period       time.Duration
}

// envelopeOf returns an upper bound on what l admits in any interval.
func envelopeOf(l *limiter.Limit) envelope {
	shortest, _ := windowLengths(l)
	e := envelope{burst: l.Capacity(), count: l.Count, period: shortest}
	if algorithm := l.Algorithm.Properties(); algorithm.Windowed || algorithm.Fades {
		e.burst = 2 * l.Count // at the end of one window and the beginning of the next
	}
	return e
}

// within reports whether extra plus the most that e admits in an interval t is at most
// count.
func (e *envelope) within(t time.Duration, count, extra int64) bool {
	return product(count-e.burst-extra, int64(e.period)).Cmp(product(e.count, int64(t))) >= 0
}

// slowerThan reports whether l refills at least as fast as e allows.
func (e *envelope) slowerThan(l *limiter.Limit) bool {
	return product(e.count, int64(l.Period)).Cmp(product(l.Count, int64(e.period))) <= 0
}

func product(a, b int64) *big.Int { return new(big.Int).Mul(big.NewInt(a), big.NewInt(b)) }

// windowLengths returns bounds on the length of l's windows. Calendar windows vary with
// the month, leap years and daylight saving time, for which it allows two hours.
func windowLengths(l *limiter.Limit) (shortest, longest time.Duration) {
	const moved = 2 * time.Hour
	shortest = l.Period
	longest = l.Period
	switch l.Calendar {
	case limiter.Hour:
		return l.Period / 2, l.Period + moved
	case limiter.Day, limiter.Week:
	case limiter.Month:
		shortest = 28 * day
		longest = 31 * day
	case limiter.Quarter:
		shortest = 89 * day
		longest = 92 * day
	case limiter.Year:
		longest = 366 * day
	default: // fixed length, including calendar minutes
		return shortest, longest
	}
	return shortest - moved, longest + moved
}
