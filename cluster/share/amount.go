package share

import (
	"math"
	"math/bits"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// maxLifetime bounds the lifetime of an amount, so that sums of times do not overflow.
const maxLifetime = 50 * 365 * 24 * time.Hour

// stepsPerPeriod bounds the amounts of a sliding log or sliding window. Charges whose ends differ by
// at most one step of the period are kept as one amount.
const stepsPerPeriod = 64

// amount is a number of units of one limit that the owner's counter does not show yet.
// It expires as it would have in that counter.
type amount struct {
	limit *limiter.Limit
	tag   uint64
	// units is negative if the counter has too many.
	units int64
	// at is when units were last added, and ends is when none count any more. Both are of
	// Instant.Wall.
	at, ends int64
}

func (a *amount) sameCounter(b *amount) bool {
	return a.tag == b.tag && a.limit.Algorithm == b.limit.Algorithm
}

// lifeOf returns how long units that are charged at now stay in l's counter. backlog is
// how long a bucket needs to drain what was charged before them.
func lifeOf(l *limiter.Limit, units int64, now limiter.Instant, backlog time.Duration) time.Duration {
	switch algorithm := l.Algorithm.Properties(); {
	case algorithm.Bucket:
		drainTime := min(l.RefillTime(units), maxLifetime)
		return min(drainTime+backlog, maxLifetime)
	case algorithm.Fades:
		return l.WindowEnd(now) + l.Period // they fade during the next window
	}
	return l.WindowEnd(now)
}

// left returns the units that still count at now, rounded away from zero.
func (a *amount) left(now int64) int64 {
	timeLeft := a.ends - now
	if timeLeft <= 0 {
		return 0
	}

	l := a.limit
	size := max(a.units, -a.units)
	switch algorithm := l.Algorithm.Properties(); {
	case algorithm.Bucket && l.Count > 0:
		// What is still in the bucket is what drains in the time left.
		size = min(size, scaleUp(l.Count, timeLeft, int64(l.Period)))
	case algorithm.Fades:
		// The units fade evenly during their last period.
		size = min(size, scaleUp(size, timeLeft, int64(l.Period)))
	}

	if a.units < 0 {
		return -size
	}
	return size
}

// scaleUp returns n * num / den, rounded up and capped at the largest int64.
func scaleUp(n, num, den int64) int64 {
	hi, lo := bits.Mul64(uint64(n), uint64(num))
	if den <= 0 || hi >= uint64(den) {
		return math.MaxInt64
	}
	quotient, rest := bits.Div64(hi, lo, uint64(den))
	return int64(min(quotient, math.MaxInt64-1) + min(rest, 1))
}

// absorb adds b, which is newer, to a if one amount can describe how both expire. It reports
// whether it has added b.
func (a *amount) absorb(b *amount) bool {
	sameSign := (a.units < 0) == (b.units < 0)
	expired := a.ends <= b.at
	if !a.sameCounter(b) || !sameSign || expired {
		return false
	}

	switch algorithm := a.limit.Algorithm.Properties(); {
	case algorithm.Bucket:
		a.units = a.left(b.at)
		a.ends = max(a.ends, b.ends)
	case algorithm.Windowed: // a has not ended, so b is in the same window
	case b.ends-a.ends > int64(a.limit.Period/stepsPerPeriod):
		return false
	}

	a.limit = b.limit
	a.at = b.at
	a.units = max(a.units+b.units, -limiter.MaxCount)
	a.units = min(a.units, math.MaxInt64/2) // which leaves room for the next sum
	return true
}

// reduce takes up to n units off a positive amount, and returns how many it has taken.
func (a *amount) reduce(n int64) int64 {
	n = min(n, a.units)
	a.units -= n
	if a.limit.Algorithm.Properties().Bucket {
		a.ends -= int64(min(a.limit.RefillTime(n), maxLifetime))
	}
	return n
}
