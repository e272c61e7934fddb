package limiter

import "time"

// bucket is the state of a token or leaky bucket: a debt that grows with each charge and
// drains at count units per period. The debt is stored as whole units and a fraction, so it
// stays valid when the count or burst changes. The period cannot change, because it is part
// of the counter's identity.
//
// The arithmetic uses scaled debts, which are units multiplied by the period in ns. A bucket
// drains count/period units per ns, so its scaled debt falls by exactly count per ns:
//
//	scaled debt of n units = n * period
//	drained in d ns        = d * count
//	time to drain a debt   = debt / count
//
// For example, at 3 per second one unit is a debt of 10^9. It drains by 3 per ns, and is gone
// after 333,333,334 ns. Only that duration is rounded. The state is not, so frequent calls
// accumulate no error.
type bucket struct {
	spent    int64 // whole units owed at last
	fraction int64 // partial unit owed, in units of 1/period
	last     int64 // Instant.Mono of the last charge
}

// debtAt returns the scaled debt that is left at now.
func (b bucket) debtAt(now int64, t params) uint128 {
	if now <= b.last {
		return b.owed(t)
	}
	drained := mul128(uint64(now-b.last), t.count)
	return b.owed(t).sub(drained)
}

// owed returns the scaled debt at b.last.
func (b bucket) owed(t params) uint128 {
	return mul128(uint64(b.spent), t.period).add(uint128{lo: uint64(b.fraction)})
}

// bucketWithDebt returns the bucket that has the given scaled debt at last.
func bucketWithDebt(debt uint128, last int64, t params) bucket {
	spent, fraction := debt.quoRem(t.period)
	return bucket{spent: int64(min(spent, maxSpent)), fraction: int64(fraction), last: last}
}

// bucketOf interprets s as the state of a bucket.
func bucketOf(s state) bucket { return bucket{spent: s.a, fraction: s.b, last: s.c} }

func (b bucket) state() state { return state{a: b.spent, b: b.fraction, c: b.last} }

// reduce subtracts a scaled debt from b, as of b.last.
func (b bucket) reduce(debt uint128, t params) bucket {
	return bucketWithDebt(b.owed(t).sub(debt), b.last, t)
}

// evaluate admits q if the debt plus its cost fits the capacity, and writes the result to
// r. It returns the updated bucket and the scaled debt before the call.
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
		excess := wanted.sub(full)
		r.RetryAfter = excess.durationUp(t.count)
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

	// A unit that has only partly drained is not available yet.
	used := spent
	if fraction > 0 {
		used++
	}
	r.Remaining = remaining(t.capacity, used)
	r.ResetAfter = debt.durationUp(t.count)
	r.NextUnit = nextUnit(debt, uint64(r.Remaining), t)
	return b, before
}

// nextUnit returns the time until remaining+1 units are available.
func nextUnit(debt uint128, remaining uint64, t params) time.Duration {
	if t.count == 0 {
		return Never
	}
	if debt.isZero() {
		return 0
	}

	// The debt must drain until it leaves room for remaining+1 units. With any debt,
	// remaining < capacity, so the subtraction cannot underflow.
	target := mul128(t.capacity-remaining-1, t.period)
	return debt.sub(target).durationUp(t.count)
}

// RefillTime returns how long l takes to refill the given units at its steady rate, rounded up.
func (l *Limit) RefillTime(units int64) time.Duration {
	t := l.params()
	return mul128(uint64(max(units, 0)), t.period).durationUp(t.count)
}
