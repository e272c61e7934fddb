package limiter_test

import (
	"math/big"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/limiter"
)

func TestPart(t *testing.T) {
	t.Parallel()
	limit := func(a limiter.Algorithm, count int64, period time.Duration, burst int64) limiter.Limit {
		return limiter.Limit{Name: "l", Algorithm: a, Count: count, Period: period, Burst: burst}
	}
	const token, leaky, fixed = limiter.TokenBucket, limiter.LeakyBucket, limiter.FixedWindow
	durable := limit(fixed, 100, sec, 0)
	durable.Durable = true
	tests := []struct {
		why   string
		whole limiter.Limit
		k, n  int
		want  limiter.Limit
		ok    bool
	}{
		{"rounded down once", limit(fixed, 100, sec, 0), 2, 3, limit(fixed, 66, sec, 0), true},
		{"slots", limit(limiter.Concurrency, 5, sec, 0), 3, 4, limit(limiter.Concurrency, 3, sec, 0), true},
		{"log", limit(limiter.SlidingLog, 1, sec, 0), 3, 4, limit(limiter.SlidingLog, 0, sec, 0), false},
		{"all", limit(token, 2, sec, 7), 3, 3, limit(token, 2, sec, 7), true},
		{"more than all", limit(leaky, 2, sec, 7), 4, 3, limit(leaky, 2, sec, 7), true},
		{"none", limit(fixed, 100, sec, 0), 0, 3, limit(fixed, 0, sec, 0), false},
		{"of nobody", limit(fixed, 100, sec, 0), 0, 0, limit(fixed, 0, sec, 0), false},
		{"default burst", limit(token, 100, sec, 0), 2, 3, limit(token, 66, sec, 66), true},
		{"own burst", limit(token, 100, sec, 10), 2, 3, limit(token, 66, sec, 6), true},
		{"rate stretched", limit(token, 2, time.Minute, 30), 2, 5, limit(token, 4, 5*time.Minute, 12), true},
		{"the largest", limit(token, limiter.MaxCount, sec, limiter.MaxCount), 999_999, 1_000_000, limit(token, 999_999e9, sec, 999_999e9), true},
		{"durable", durable, 2, 3, durable, false},
	}
	for _, test := range tests {
		got, ok := test.whole.Part(test.k, test.n)
		if ok != test.ok || got != test.want {
			t.Errorf("%s: got %+v %v, want %+v %v", test.why, got, ok, test.want, test.ok)
		}
	}
}

// However members are grouped, the groups' parts add up to at most the limit's capacity and rate.
func TestPartsStayWithinTheLimit(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		whole := limiter.Limit{
			Algorithm: rapid.SampledFrom(limiter.Algorithms()).Draw(t, "algorithm"),
			Count:     rapid.OneOf(rapid.Int64Range(0, 30), rapid.Int64Range(0, limiter.MaxCount)).Draw(t, "count"),
			Period:    time.Duration(rapid.Int64Range(int64(limiter.MinPeriod), int64(limiter.MaxPeriod)).Draw(t, "period")),
		}
		if whole.Algorithm == limiter.TokenBucket || whole.Algorithm == limiter.LeakyBucket {
			whole.Burst = rapid.OneOf(rapid.Int64Range(0, 30), rapid.Int64Range(0, limiter.MaxCount)).Draw(t, "burst")
		}
		groups := rapid.SliceOfN(rapid.IntRange(0, 12), 1, 12).Draw(t, "groups") // so a stretched period is at most 144 years
		n := 0
		for _, k := range groups {
			n += k
		}
		atOnce := int64(0)
		rate := new(big.Rat)
		for _, k := range groups {
			part, ok := whole.Part(k, n)
			if !ok {
				continue
			}
			if part.Capacity() < 1 {
				t.Fatalf("%d of %d: %+v admits nothing", k, n, part)
			}
			atOnce += storedUnits(&part)
			rate.Add(rate, big.NewRat(part.Count, int64(part.Period)))
		}
		if atOnce > storedUnits(&whole) {
			t.Errorf("%d units at one time, of %d", atOnce, storedUnits(&whole))
		}
		if most := big.NewRat(whole.Count, int64(whole.Period)); rate.Cmp(most) > 0 {
			t.Errorf("%v units per ns, of %v", rate, most)
		}
	})
}

// storedUnits returns the capacity of l, without the unit that a leaky bucket is serving.
func storedUnits(l *limiter.Limit) int64 {
	if l.Algorithm == limiter.LeakyBucket {
		return l.Burst
	}
	return l.Capacity()
}
