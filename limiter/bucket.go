package limiter

import "time"

// bucket is the state that both buckets share: a debt that charges raise and
// that drains at count units per period. Written as whole units and a
// fraction it does not depend on the count or the burst, so those can change
// under it; the period is part of a counter's identity and cannot.
type bucket struct {
	spent    int64 // whole units owed at last
	fraction int64 // of a unit, in 1/period
	last     int64 // Instant.Mono of the last charge
}

// debtAt is what is owed at now, in units of 1/period.
//
// The debt is a whole number of those at every nanosecond, because count
// drains count of them per nanosecond: the arithmetic is exact, and polling
// cannot wear a fraction away.
func (b bucket) debtAt(now int64, t params) uint128 {
	if now <= b.last {
		return b.owed(t)
	}
	return b.owed(t).sub(mul128(uint64(now-b.last), t.count))
}

// owed returns the debt at b.last.
func (b bucket) owed(t params) uint128 {
	return mul128(uint64(b.spent), t.period).add(uint128{lo: uint64(b.fraction)})
}

// bucketOwing returns the bucket that has the given debt at last.
func bucketWithDebt(debt uint128, last int64, t params) bucket {
	spent, fraction := debt.quoRem(t.period)
	return bucket{int64(min(spent, maxSpent)), int64(fraction), last}
}

func bucketOf(s state) bucket { return bucket{s.a, s.b, s.c} }

func (b bucket) state() state { return state{b.spent, b.fraction, b.last} }

// less returns b with less debt, in units of 1/period.
func (b bucket) reduce(debt uint128, t params) bucket {
	return bucketWithDebt(b.owed(t).sub(debt), b.last, t)
}

// judge is the rule of both buckets: a call passes if the debt and its cost
// together stay within the capacity. It also returns the debt before the
// call, in units of 1/period.
func (b bucket) evaluate(q *request, t params, r *Result) (next bucket, before uint128) {
	debt := b.debtAt(q.now.Mono, t)
	before = debt
	full := mul128(t.capacity, t.period)
	wanted := debt.add(mul128(q.units(), t.period))

	*r = Result{Limit: q.limit.Count}
	switch {
	case q.units() > t.capacity:
		r.RetryAfter = Never
	case wanted.exceeds(full):
		r.RetryAfter = wanted.sub(full).durationUp(t.count)
	default:
		r.Allowed = true
		if q.charges() {
			debt = wanted
		}
	}

	spent, fraction := debt.quoRem(t.period)
	if r.Allowed && q.charges() {
		b = bucket{spent: int64(spent), fraction: int64(fraction), last: q.now.Mono}
	}
	used := spent
	if fraction > 0 {
		used++
	}
	r.Remaining = remaining(t.capacity, used)
	r.ResetAfter = debt.durationUp(t.count)
	r.NextUnit = nextUnit(debt, uint64(r.Remaining), t)
	return b, before
}

// nextUnit is the time until one more than remaining fits.
func nextUnit(debt uint128, remaining uint64, t params) time.Duration {
	if t.count == 0 {
		return Never
	}
	if debt.isZero() {
		return 0
	}
	// A debt leaves less than the capacity, so the subtraction is safe.
	return debt.sub(mul128(t.capacity-remaining-1, t.period)).durationUp(t.count)
}

// RefillTime is how long l takes to earn so many units at its steady rate, rounded up.
func (l *Limit) RefillTime(units int64) time.Duration {
	t := l.params()
	return mul128(uint64(max(units, 0)), t.period).durationUp(t.count)
}
