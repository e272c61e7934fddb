package limiter

import "time"

// maxSpent caps a counter's usage to prevent overflow. Usage can exceed the capacity,
// because confirmations and settlements are charged regardless of the limit.
const maxSpent = 1 << 59

// evaluateWithHolds is like [evaluate], but treats q.held units as just charged, so that an
// admitted call leaves room for them. The returned state excludes them.
func evaluateWithHolds(s state, q *request, r *Result) state {
	if q.held == 0 {
		return evaluate(s, q, r)
	}
	peek := *q
	peek.take = false
	peek.held = 0
	withHeld := forceCharge(s, q, q.held)
	evaluate(withHeld, &peek, r)
	if !r.Allowed {
		var withoutHeld Result
		evaluate(s, &peek, &withoutHeld)
		r.Contended = withoutHeld.Allowed
		return s
	}
	if !q.charges() {
		return s
	}
	delay := r.Delay
	evaluate(forceCharge(withHeld, q, q.cost), &peek, r)
	r.admit(delay)
	return forceCharge(s, q, q.cost)
}

// admit marks r as allowed with the given delay, and clears the fields of a denial.
func (r *Result) admit(delay time.Duration) {
	r.Allowed = true
	r.Contended = false
	r.Cooling = false
	r.RetryAfter = 0
	r.Delay = delay
}

// forceCharge returns s with units added, even if that exceeds q's limit. It does not
// handle sliding logs.
func forceCharge(s state, q *request, units int64) state {
	t := q.limit.params()
	units = min(units, maxSpent)
	switch q.limit.Algorithm {
	case TokenBucket, LeakyBucket:
		debt := bucketOf(s).debtAt(q.now.Mono, t).add(mul128(uint64(units), t.period))
		return bucketWithDebt(debt, q.now.Mono, t).state()
	case SlidingWindow:
		period := int64(t.period)
		w := slidingState{s.a, s.b, s.c}.at(epochStart(q.now.Wall, period), period)
		return state{w.start, min(w.current+units, maxSpent), w.previous}
	default:
		if s.a == 0 || q.now.Wall >= s.b {
			s = s.withWindow(0, q.limit.windowEnd(q.now.Wall))
		}
		return s.withWindow(min(s.a+units, maxSpent), s.b)
	}
}
