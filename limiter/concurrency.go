package limiter

import "time"

// concurrency: at most count holders at once. The answer describes the holders
// as they are, in the order in which they lapse, and as if the held units were
// the slots of holders that have just come. A call has one slot, whatever its
// cost.
//
// Times are those that holders need at most: they lapse if nobody renews or
// releases them. Whoever lets go earlier makes room earlier.
func concurrency(holders []holder, q *request, r *Result) {
	count := int(q.limit.params().count)
	used := len(holders) + int(min(q.held, maxHolds))
	*r = Result{Limit: q.limit.Count, Remaining: int64(max(count-used, 0))}
	switch {
	case count == 0:
		r.RetryAfter, r.NextUnit = Never, Never
	case used >= count:
		r.RetryAfter = timeUntilFree(holders, used-count, q)
		r.NextUnit = r.RetryAfter
		r.Contended = len(holders) < count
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

// lapseOf is the time until the i-th holder to lapse does. Those beyond are
// held and not there yet: they would stay for a TTL, and lapse last.
func timeUntilFree(holders []holder, i int, q *request) time.Duration {
	switch {
	case i < len(holders):
		return time.Duration(holders[i].expires - q.now.Mono)
	case len(holders) > 0:
		return time.Duration(max(holders[len(holders)-1].expires-q.now.Mono, int64(q.limit.params().period)))
	}
	return time.Duration(q.limit.params().period)
}
