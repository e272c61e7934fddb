package limiter

import (
	"math/bits"
	"time"
)

// takeTokens64 is a version of tokenBucket that takes half the time, for a take whose
// arithmetic fits in 64 bits, as with 500,000 per hour. If it cannot handle the call, it
// returns false and leaves s and r unchanged.
func takeTokens64(s *state, mono int64, c *Charge, r *Result) bool {
	l := c.Limit
	count := uint64(l.Count)
	capacity := uint64(l.Burst)
	period := uint64(l.Period)
	cost := uint64(c.Cost)
	if capacity == 0 {
		capacity = count
	}
	if bound := mul128(count|capacity|uint64(s.a), period); bound.hi|bound.lo>>61 != 0 ||
		l.Period < MinPeriod || count == 0 || cost == 0 || cost > capacity {
		return false
	}
	debt := uint64(s.a)*period + uint64(s.b) // as bucket.debtAt
	if debt > capacity*period {
		return false // the burst was lowered; see slot.visibleBucket
	}
	if overflow, drained := bits.Mul64(uint64(max(mono-s.c, 0)), count); overflow != 0 {
		debt = 0
	} else {
		debt -= min(debt, drained)
	}
	drainTime := func(debt uint64) time.Duration { return time.Duration((debt + count - 1) / count) }

	*r = Result{}
	used := capacity
	if bound := (capacity - cost) * period; debt <= bound {
		debt += cost * period
		s.a = int64(debt / period)
		s.b = int64(debt % period)
		s.c = mono
		r.Allowed = true
		used = uint64(s.a + min(s.b, 1))
	} else if r.RetryAfter = drainTime(debt - bound); cost > 1 {
		used = min((debt+period-1)/period, capacity)
	}
	r.Limit = int64(count)
	r.Remaining = int64(capacity - used)
	r.ResetAfter = drainTime(debt)
	r.NextUnit = drainTime(debt - (used-1)*period)
	return true
}
