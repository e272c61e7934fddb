package limiter

import "time"

// logSteps is the number of steps into which a coarse log divides its period. A log is coarse while
// its count is above MaxLogCount. The calls of one step then share an entry, which has the time of
// the last. So a unit never leaves the log early, and less than a step late.
const logSteps = 1000

func (l *Limit) hasCoarseLog() bool { return l.Count > MaxLogCount }

// logStep returns the length of a step in ns.
func (l *Limit) logStep() int64 {
	return (int64(l.params().period) + logSteps - 1) / logSteps
}

// chargeUnder returns what a cost at the time now adds to g under the limit l.
func (s *logSlab) chargeUnder(l *Limit, g *callLog, now, cost int64) logCharge {
	if l.hasCoarseLog() {
		return s.chargeAt(g, now, cost, epochStart(now, l.logStep()))
	}

	// A settlement can be of any size. The entry saturates well above the count, so the log stays narrow.
	c := s.chargeAt(g, now, cost, now)
	room := max(maxNarrowUnits-c.joined, 0)
	c.units = min(c.units, room)
	return c
}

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
