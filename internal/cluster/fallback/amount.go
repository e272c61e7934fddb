package fallback

import (
	"math"
	"math/bits"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// maxLifetime bounds the lifetime of an amount, so that sums of times do not overflow.
const maxLifetime = 50 * 365 * 24 * time.Hour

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

func isBucket(l *limiter.Limit) bool {
	return l.Algorithm == limiter.TokenBucket || l.Algorithm == limiter.LeakyBucket
}

func (a *amount) sameCounter(b *amount) bool {
	return a.tag == b.tag && a.limit.Algorithm == b.limit.Algorithm
}

// lifeOf returns how long units that are charged at now stay in l's counter. backlog is
// how long a bucket needs to drain what was charged before them.
func lifeOf(l *limiter.Limit, units int64, now limiter.Instant, backlog time.Duration) time.Duration {
	switch {
	case isBucket(l):
		return min(min(l.RefillTime(units), maxLifetime)+backlog, maxLifetime)
	case l.Algorithm == limiter.SlidingWindow:
		return l.WindowEnd(now) + l.Period
	}
	return l.WindowEnd(now)
}

// left returns the units that still count at now, rounded away from zero.
func (a *amount) left(now int64) int64 {
	rest := a.ends - now
	size := max(a.units, -a.units)
	switch l := a.limit; {
	case rest <= 0:
		return 0
	case isBucket(l) && l.Count > 0:
		size = min(size, scaleUp(l.Count, rest, int64(l.Period)))
	case l.Algorithm == limiter.SlidingWindow:
		size = min(size, scaleUp(size, rest, int64(l.Period)))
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

// absorb adds b, which is newer, to a if they expire alike. It reports whether it has.
func (a *amount) absorb(b *amount) bool {
	switch {
	case !a.sameCounter(b) || (a.units < 0) != (b.units < 0) || a.ends <= b.at:
		return false
	case isBucket(a.limit):
		a.units = a.left(b.at)
		a.ends = max(a.ends, b.ends)
	case !a.limit.Algorithm.Windowed() && b.ends-a.ends > int64(a.limit.Period/64):
		return false
	}
	a.limit = b.limit
	a.at = b.at
	a.units = min(max(a.units+b.units, -limiter.MaxCount), math.MaxInt64/2)
	return true
}

// reduce takes up to n units off a positive amount, and returns how many it has taken.
func (a *amount) reduce(n int64) int64 {
	n = min(n, a.units)
	a.units -= n
	if isBucket(a.limit) {
		a.ends -= int64(min(a.limit.RefillTime(n), maxLifetime))
	}
	return n
}
