package limiter

import "time"

// concurrency evaluates q against a concurrency limit, which admits a call if a slot is
// free. holders must be sorted by expiry. Held units count as slots acquired just now.
//
// The durations in r assume that no holder renews or releases its slot.
func concurrency(holders []holder, q *request, r *Result) {
	count := int(q.limit.params().count)
	used := len(holders) + int(min(q.held, maxHolds))

	*r = Result{Limit: q.limit.Count, Remaining: int64(max(count-used, 0))}
	switch {
	case count == 0:
		r.RetryAfter = Never
		r.NextUnit = Never
	case used >= count:
		// If the count was lowered, several slots may have to expire before one is free.
		r.RetryAfter = timeUntilFree(holders, used-count, q)
		r.NextUnit = r.RetryAfter
		r.Contended = len(holders) < count // a slot would be free without the held ones
	default:
		r.Allowed = true
		if used > 0 {
			r.NextUnit = timeUntilFree(holders, 0, q)
		}
	}
	if used > 0 {
		r.ResetAfter = timeUntilFree(holders, used-1, q)
	}
}

// timeUntilFree returns the time until the i-th slot expires. Indexes beyond holders stand
// for held slots, which are assumed to last a full TTL and expire last.
func timeUntilFree(holders []holder, i int, q *request) time.Duration {
	if i < len(holders) {
		return time.Duration(holders[i].expires - q.now.Mono)
	}

	wait := int64(q.limit.params().period)
	if len(holders) > 0 {
		// A holder can outlast a full TTL if the limit's TTL has been shortened.
		last := holders[len(holders)-1]
		wait = max(wait, last.expires-q.now.Mono)
	}
	return time.Duration(wait)
}
