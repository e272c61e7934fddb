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
		// If only the holds are in the way, a retry succeeds as soon as they are canceled.
		var withoutHeld Result
		evaluate(s, &peek, &withoutHeld)
		r.Contended = withoutHeld.Allowed
		return s
	}
	if !q.charges() {
		return s
	}

	// The result describes the counter after the charge, but keeps the verdict and the delay from before it.
	delay := r.Delay
	withHeldAndCost := forceCharge(withHeld, q, q.cost)
	evaluate(withHeldAndCost, &peek, r)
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

// forceCharge returns s with units added, even if that exceeds q's limit.
func forceCharge(s state, q *request, units int64) state {
	p := q.limit.params()
	units = min(units, maxSpent)

	switch q.limit.Algorithm {
	case TokenBucket, LeakyBucket:
		debt := bucketOf(s).debtAt(q.now.Mono, p)
		debt = debt.add(mul128(uint64(units), p.period))
		return bucketWithDebt(debt, q.now.Mono, p).state()
	case SlidingWindow:
		period := int64(p.period)
		w := slidingStateOf(s).at(epochStart(q.now.Wall, period), period)
		w.current = min(w.current+units, maxSpent)
		return w.state()
	case FixedWindow, Quota:
		w := windowStateOf(s)
		needsNewWindow := w.used == 0 || q.now.Wall >= w.end
		if needsNewWindow {
			w = w.with(0, q.limit.windowEnd(q.now.Wall))
		}
		w.used = min(w.used+units, maxSpent)
		return w.state()
	case SlidingLog, Concurrency: // their lists do not fit in a state, so the shard charges them
	}
	return s
}
