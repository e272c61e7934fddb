package suggest

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"sort"
	"time"
)

const day = 24 * time.Hour

// rate is count requests per period.
type rate struct {
	count  int64
	period time.Duration
}

// rates are the candidates, in rising order. They have two significant digits, so that each
// is at most 10% above the one before.
var rates = func() (all []rate) {
	for _, r := range []struct {
		period   time.Duration
		from, to int64
	}{{day, 24, 240}, {time.Hour, 10, 600}, {time.Minute, 10, 600}, {time.Second, 10, 1e12}} {
		for count, step := r.from, int64(1); count < r.to; count += step {
			if count == 100*step {
				step *= 10
			}
			all = append(all, rate{count, r.period})
		}
	}
	return all
}()

// firstRate returns the first candidate for which ok holds, given that it holds for all
// later ones. The last candidate exceeds any log's needs.
func firstRate(ok func(rate) bool) rate {
	return rates[sort.Search(len(rates)-1, func(i int) bool { return ok(rates[i]) })]
}

// before returns the candidate below r, or a tenth less than the first.
func (r rate) before() rate {
	if i := slices.Index(rates, r); i > 0 {
		return rates[i-1]
	}
	return rate{r.count * 9 / 10, r.period}
}

// in returns the requests that r earns in d.
func (r rate) in(d time.Duration) float64 { return float64(r.count) * float64(d) / float64(r.period) }

// plus returns the first candidate that is at least p above r.
func (r rate) plus(p Percent) rate {
	perDay := func(r rate) int64 { return r.count * int64(day/r.period) }
	wanted := (whole + p).of(perDay(r))
	return firstRate(func(r rate) bool { return perDay(r) >= wanted })
}

// simplified returns r with the shortest period that keeps its count whole.
func (r rate) simplified() rate {
	for _, period := range []time.Duration{time.Second, time.Minute, time.Hour} {
		if factor := int64(r.period / period); factor > 1 && r.count%factor == 0 {
			return rate{r.count / factor, period}
		}
	}
	return r
}

func (r rate) String() string {
	unit := map[time.Duration]string{time.Second: "s", time.Minute: "min", time.Hour: "h", day: "1d"}
	return fmt.Sprintf("%d/%s", r.count, unit[r.period])
}

// limit is a token bucket.
type limit struct {
	rate  rate
	burst int64
}

// refill returns the seconds that an empty bucket takes to fill.
func (l limit) refill() float64 { return float64(l.burst) / l.rate.in(time.Second) }

// bucket is one client's state under a limit. It decides as limiter.TokenBucket does, and
// is several times faster because it gives no details. TestBucketMatchesLimiter compares them.
type bucket struct {
	// The units are requests times the period in nanoseconds, so count of them drain
	// in a nanosecond.
	count, cost, capacity uint64
	debt                  uint64
	last                  int64
}

// newBucket returns a full bucket. The capacity is clipped to 63 bits, which is more than
// 100,000 requests at the longest period. No suggestion comes near that, because its burst
// refills within maxRefill.
func (l limit) newBucket() bucket {
	cost := uint64(l.rate.period)
	return bucket{count: uint64(l.rate.count), cost: cost, capacity: min(uint64(l.burst), math.MaxInt64/cost) * cost, last: math.MinInt64}
}

// admits advances b to now, in nanoseconds, and reports whether a request fits.
func (b *bucket) admits(now int64) bool {
	if high, drained := bits.Mul64(uint64(now-b.last), b.count); high == 0 && drained < b.debt {
		b.debt -= drained
	} else {
		b.debt = 0
	}
	b.last = now
	return b.debt+b.cost <= b.capacity
}

func (b *bucket) charge() { b.debt += b.cost }

// deniesAny reports whether a copy of b denies one of the requests at these times.
func (b *bucket) deniesAny(times []int64) bool {
	own := *b
	for _, now := range times {
		if !own.admits(now) {
			return true
		}
		own.charge()
	}
	return false
}
