package limiter

import (
	"math/bits"
	"time"
)

// maxDebtBits bounds the products in takeTokens64, so that their sums cannot overflow.
const maxDebtBits = 61

// takeTokens64 is a version of tokenBucket that takes half the time, for a take whose
// arithmetic fits in 64 bits, as with 500,000 per hour. If it cannot handle the call, it
// returns false and leaves s and r unchanged.
//
// Debts are scaled as in [bucket].
func takeTokens64(s *state, mono int64, c *Charge, r *Result) bool {
	l := c.Limit
	count := uint64(l.Count)
	capacity := uint64(l.Burst)
	period := uint64(l.Period)
	cost := uint64(c.Cost)
	if capacity == 0 {
		capacity = count
	}

	// The OR of three numbers is at least the largest, so one multiplication bounds all three
	// products. A negative number has become a huge one, and fails this test too.
	b := bucketOf(*s)
	largest := mul128(count|capacity|uint64(b.spent), period)
	if largest.hi|(largest.lo>>maxDebtBits) != 0 {
		return false
	}
	if l.Period < MinPeriod || count == 0 || cost == 0 || cost > capacity {
		return false
	}

	debt := uint64(b.spent)*period + uint64(b.fraction)
	if debt > capacity*period {
		return false // the bucket is overdrawn, or its burst was lowered; see cell.visibleBucket
	}

	elapsed := uint64(max(mono-b.last, 0))
	overflow, drained := bits.Mul64(elapsed, count)
	if overflow != 0 {
		debt = 0
	} else {
		debt -= min(debt, drained)
	}

	// drainTime is debt/count, rounded up.
	drainTime := func(debt uint64) time.Duration { return time.Duration((debt + count - 1) / count) }

	*r = Result{}
	var used uint64                          // the debt in whole units, rounded up
	admissible := (capacity - cost) * period // the largest debt that leaves room for the cost
	if debt <= admissible {
		debt += cost * period
		b = bucket{spent: int64(debt / period), fraction: int64(debt % period), last: mono}
		*s = b.state()
		r.Allowed = true
		used = uint64(b.spent + min(b.fraction, 1))
	} else {
		r.RetryAfter = drainTime(debt - admissible)

		// If a single unit is denied, none is left. That saves the usual denial a division.
		used = capacity
		if cost > 1 {
			used = min((debt+period-1)/period, capacity)
		}
	}

	r.Limit = int64(count)
	r.Remaining = int64(capacity - used)
	r.ResetAfter = drainTime(debt)
	r.NextUnit = drainTime(debt - (used-1)*period)
	return true
}
