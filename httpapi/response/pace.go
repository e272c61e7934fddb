package response

import (
	"math"
	"math/bits"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/limiter"
)

// This file turns a limit's result into the figures of the headers, which count in whole
// seconds. docs/reference/http.md#rate-limit-headers states what they promise, and pace_test.go checks it.

// advertised returns the quota (q) and window (w) of the RateLimit-Policy header: the limit's
// rate over a whole number of seconds, long enough for q to cover the burst. seconds is 0 if the
// limit has no period.
func (l *Limit) advertised() (units, seconds int64) {
	size := max(l.quota, l.burst)
	if l.window == 0 || l.quota == 0 || (size == l.quota && l.window%time.Second == 0) {
		return l.quota, httpsyntax.Ceil(l.window, time.Second)
	}
	// q is rounded down. Lengthen w until that costs at most 2%, which takes at most 50 steps.
	for seconds = httpsyntax.Ceil(l.timeFor(size), time.Second); seconds < math.MaxInt64/int64(time.Second); seconds++ {
		span := time.Duration(seconds) * time.Second
		units = l.unitsIn(span)
		if units >= 50 || l.timeFor(units) >= span-span/50 {
			return units, seconds
		}
	}
	return size, seconds
}

// pace is r and t of RateLimit: a client may spend units evenly over span.
type pace struct {
	units int64
	span  time.Duration // limiter.Never: time does not restore units
}

// seconds is the span rounded up.
func (p pace) seconds() int64 { return httpsyntax.Ceil(p.span, time.Second) }

// setPaces sets the remaining units and reset time that the headers report for each limit; see
// paceFor.
func setPaces(limits []Limit, clock ticks) {
	for i := range limits {
		limits[i].pace = limits[i].paceFor(clock)
	}
}

// paceFor returns the remaining units and reset time to report for l: the client may spend those
// units evenly over that time. The time ends on a whole second of clock.
func (l *Limit) paceFor(clock ticks) pace {
	quota, seconds := l.advertised()
	p := pace{units: l.remaining}
	if quota > 0 { // an idle leaky bucket has room for its burst and one more
		p.units = min(p.units, quota)
	}
	switch {
	case l.nextUnit < 0:
		p.span = limiter.Never
	case !l.allowed && l.retryAfter > 0 && l.retryAfter == l.nextUnit:
		p.span = l.untilMore(clock)
	case !l.allowed && l.retryAfter >= 0:
		p.span = clock.up(max(l.retryAfter, 1))
	case l.window == 0 || l.quota == 0:
		p.span = clock.up(l.nextUnit)
	default:
		p.span = l.spanOf(p.units, clock)
		even := l.evenPace(seconds, clock)
		even.units = min(even.units, quota)
		// A client may wait t/r between requests, which must not be longer than without even.
		if even.units > p.units && (p.units > 0 || even.span/time.Duration(even.units) <= p.span) {
			return even
		}
	}
	return p
}

// spanOf returns the reset time to report with the given remaining units. If there are any,
// every time is safe, and the choice only sets the speed of a client that spreads them over it.
func (l *Limit) spanOf(units int64, clock ticks) time.Duration {
	switch {
	case units == 0, l.algorithm.Windowed() && l.nextUnit > 0:
		return l.untilMore(clock)
	case !l.algorithm.Properties().Bucket:
		// A sliding window can take nearly two periods to restore a unit.
		return clock.up(max(l.timeFor(units), min(l.nextUnit, l.window)))
	}
	// A full bucket stops refilling, so round down where rounding up would cost over 5%.
	atRate := l.timeFor(units)
	span := clock.up(atRate)
	if span > time.Second && span-atRate > atRate/20 {
		span -= time.Second
	}
	return span
}

// untilMore returns the time until the first whole second of clock at which another unit is
// available.
func (l *Limit) untilMore(clock ticks) time.Duration {
	if l.aligned && clock != 0 && l.nextUnit > 0 {
		// The clock is read after the decision, so the window appears to end just after its tick.
		return clock.up(max(l.nextUnit-100*time.Millisecond, 1))
	}
	return clock.up(l.nextUnit)
}

// shortPeriod is the period below which rounding to seconds can cost over 10% of the rate.
const shortPeriod = 10 * time.Second

// evenPace returns remaining units and a reset time that include the units restored during that
// time. Without them, 10/100ms could promise only 10 a second. It leaves room for one more
// request at the end. The result has no units if l needs no such correction. w is the window of
// RateLimit-Policy, in seconds.
func (l *Limit) evenPace(w int64, clock ticks) pace {
	switch {
	case !l.allowed || l.partial:
		return pace{}
	case l.algorithm.Properties().Bucket:
		return l.evenBucketPace(w, clock)
	}
	return l.evenWindowPace(w, clock)
}

// evenBucketPace implements evenPace for a bucket. It applies only to one that refills in less
// than a second or holds a single unit.
func (l *Limit) evenBucketPace(w int64, clock ticks) pace {
	if l.capacity > 1 && l.capacity >= l.quota && l.window >= time.Second { // the usual case needs no division
		return pace{}
	}
	fill := l.timeFor(l.capacity)
	if fill >= shortPeriod || (l.capacity > 1 && (l.remaining == 0 || fill >= time.Second)) {
		return pace{}
	}
	span := clock.within(l.evenSpan(w), fill)
	return pace{l.unitsIn(span) - max(l.capacity-l.remaining, 1), span}
}

// evenWindowPace implements evenPace for a short window or log. It reports the steady rate, or
// the slower one at which the available units last until the next is restored.
func (l *Limit) evenWindowPace(w int64, clock ticks) pace {
	if l.window >= shortPeriod || l.nextUnit >= time.Second {
		return pace{}
	}
	count := l.quota
	period := l.window
	available := l.remaining + 1
	span := time.Second
	if l.algorithm.Properties().Fades { // it rounds its estimate up, which takes one unit
		count--
		if count == 0 {
			count = 1
			period = 2 * period
		}
	}
	switch {
	case l.window >= time.Second:
		// r=0 must mean that nothing is left, and it stops the client for a second.
		// So keep one unit in reserve.
		count--
		available--
	case l.remaining == 0 && l.nextUnit > 2*period/time.Duration(count): // the client is not pacing
		return pace{}
	default:
		span = l.evenSpan(w)
	}
	p := pace{span: l.untilMore(clock)}
	if !l.algorithm.Windowed() || l.window < time.Second { // otherwise it ends with the window
		p.span = max(p.span, clock.within(span, l.timeFor(l.remaining+1)))
	}
	p.units = scale(count, p.span, period) - 1
	if l.nextUnit > 0 {
		p.units = min(p.units, scale(available, p.span, l.nextUnit)-1)
	}
	return p
}

// evenSpan returns the time in which l restores 20 units, rounded up to seconds and at most w
// seconds. With so many units, rounding them down costs little.
func (l *Limit) evenSpan(w int64) time.Duration {
	return time.Duration(min(httpsyntax.Ceil(l.timeFor(20), time.Second), w)) * time.Second
}

// timeFor returns how long the limit takes to restore units at its steady rate, rounded up.
func (l *Limit) timeFor(units int64) time.Duration {
	d, exact := mulDiv(units, int64(l.window), l.quota)
	if !exact && d < math.MaxInt64 {
		d++
	}
	return time.Duration(d)
}

// unitsIn returns how many whole units the limit restores in span at its steady rate.
func (l *Limit) unitsIn(span time.Duration) int64 {
	return scale(l.quota, span, l.window)
}

// scale converts units per period into whole units per span.
func scale(units int64, span, period time.Duration) int64 {
	n, _ := mulDiv(units, int64(span), int64(period))
	return n
}

// mulDiv returns a*b/c, rounded down and at most math.MaxInt64. None may be negative.
func mulDiv(a, b, c int64) (n int64, exact bool) {
	hi, lo := bits.Mul64(uint64(a), uint64(b))
	if hi >= uint64(c) {
		return math.MaxInt64, false
	}
	quotient, rest := bits.Div64(hi, lo, uint64(c))
	return int64(min(quotient, math.MaxInt64)), rest == 0
}

// ticks are the moments that a header can name: whole seconds from now, or whole seconds of
// Unix time. The value is the time since the last tick, so it is 0 for the former.
type ticks time.Duration

// up rounds the wait d up so that it ends on a whole second of the clock t.
func (t ticks) up(d time.Duration) time.Duration {
	if d > math.MaxInt64-2*time.Second {
		return d
	}
	return time.Duration(httpsyntax.Ceil(d+time.Duration(t), time.Second))*time.Second - time.Duration(t)
}

// within returns the time until the last tick that is at most longest away, or until the
// first that is at least shortest away if that is later.
func (t ticks) within(longest, shortest time.Duration) time.Duration {
	return max(longest-time.Duration(t), t.up(shortest))
}

// tightest returns the figures for dialects that describe one limit: the one that denies
// longest, or else the one with the fewest units. ok is false if no limit was counted.
// The paces must have been set for the same clock.
func tightest(limits []Limit, clock ticks) (quota int64, p pace, ok bool) {
	var chosen *Limit
	var gap time.Duration // the longest interval that an even pace relies on
	for i := range limits {
		l := &limits[i]
		if l.uncounted {
			continue
		}
		own := l.pace
		if own.units > l.remaining {
			gap = max(gap, own.span/time.Duration(own.units+1))
		}
		switch {
		case chosen == nil:
		case l.allowed && chosen.allowed:
			if own.units > p.units || (own.units == p.units && own.span <= p.span) {
				continue
			}
		case !l.closer(chosen):
			continue
		}
		chosen = l
		p = own
	}
	if chosen == nil {
		return 0, pace{}, false
	}
	if gap > 0 && chosen.allowed && p.span >= 0 { // the chosen pace must suit the other limits too
		p.span = max(p.span, clock.up(gap*time.Duration(p.units+1)))
	}
	quota, _ = chosen.advertised()
	return quota, p, true
}
