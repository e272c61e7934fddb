package limiter

import "time"

// slidingLog evaluates q against a limit of count units in (now-period, now], without
// charging it. g must already be trimmed to that interval. Held units count as just
// charged.
func (s *logSlab) slidingLog(g callLog, q *request, r *Result) {
	t := q.limit.params()
	now := q.now.Mono
	*r = Result{Limit: q.limit.Count}
	used := uint64(g.units + q.held)
	switch {
	case q.units() > t.count:
		r.RetryAfter = Never
	case used+q.units() > t.count:
		r.RetryAfter = s.waitFor(g, int64(used+q.units()-t.count), now, t)
		r.Contended = uint64(g.units)+q.units() <= t.count
	default:
		r.Allowed = true
	}
	r.Remaining = remaining(t.count, used)
	switch {
	case t.count == 0:
		r.NextUnit = Never
	case used > 0:
		r.NextUnit = s.waitFor(g, int64(used-t.count+1+uint64(r.Remaining)), now, t)
	}
	switch {
	case q.held > 0:
		r.ResetAfter = time.Duration(t.period)
	case used > 0:
		r.ResetAfter = time.Duration(s.newestAt(g) + int64(t.period) - now)
	}
}
