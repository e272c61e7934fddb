package limiter

import "time"

// slidingLog evaluates q against a limit of count units in (now-period, now], without
// charging it. g must already be trimmed to that interval. Held units count as just
// charged.
func (s *logSlab) slidingLog(g callLog, q *request, r *Result) {
	t := q.limit.params()
	now := q.now.Mono
	used := uint64(g.units + q.held)

	*r = Result{Limit: q.limit.Count}
	switch {
	case q.units() > t.count:
		r.RetryAfter = Never
	case used+q.units() > t.count:
		excess := used + q.units() - t.count
		r.RetryAfter = s.waitFor(g, int64(excess), now, t)
		r.Contended = uint64(g.units)+q.units() <= t.count // the call would fit without the held units
	default:
		r.Allowed = true
	}

	r.Remaining = remaining(t.count, used)
	switch {
	case t.count == 0:
		r.NextUnit = Never
	case used > 0:
		// One unit must leave the log, after any by which the log exceeds its count.
		mustLeave := remaining(used, t.count) + 1
		r.NextUnit = s.waitFor(g, mustLeave, now, t)
	}

	switch {
	case q.held > 0:
		r.ResetAfter = time.Duration(t.period)
	case used > 0:
		r.ResetAfter = time.Duration(s.newestAt(g) + int64(t.period) - now)
	}
}
