package scenario

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// meters holds the meters of all counters for one period.
type meters struct {
	period int
	byID   map[counterKey][]*meter
	// resetAt holds when each counter was last reset. Calls that began by then may have been
	// charged before the reset.
	resetAt map[counterKey]time.Time
	// newMeter creates the meter for a limit.
	newMeter func(*policy.Policy, *limiter.Limit) *meter
	// isFirstCall reports whether a call has passed a share that is too small for it. Only
	// meters with firstCalls need it.
	isFirstCall func(*call, *limiter.Limit) bool
}

// farOff is longer than any scenario.
const farOff = 10_000 * time.Hour

// beforeCall suspends metering of a counter while a reset is in flight, because a concurrent
// call may be charged before or after the reset.
func (m *meters) beforeCall(c *call) {
	if c.op == limiter.Reset && m.resetAt != nil {
		m.resetAt[c.counterKey()] = c.begun.Add(farOff)
	}
}

// record meters an admitted call or notes a reset. callPeriod is the period that contains the
// whole call, or 0. period is the current one; the meters start afresh when it changes. The
// error is that of the first limit that was exceeded.
func (m *meters) record(c *call, callPeriod, period int) error {
	if m.byID == nil || m.period != period {
		m.period = period
		m.byID = make(map[counterKey][]*meter)
		m.resetAt = make(map[counterKey]time.Time)
	}
	id := c.counterKey()
	switch {
	case c.op == limiter.Reset:
		m.resetAt[id] = c.ended
		if c.err != nil || c.void { // the reset may still take effect
			m.resetAt[id] = c.ended.Add(farOff)
		}
		delete(m.byID, id)
		return nil
	case c.op != limiter.Take || callPeriod == 0 || c.void || !c.decision.Allowed || !c.begun.After(m.resetAt[id]):
		return nil
	}
	if m.byID[id] == nil {
		for i := range c.policy.Limits {
			m.byID[id] = append(m.byID[id], m.newMeter(c.policy, &c.policy.Limits[i]))
		}
	}
	for _, one := range m.byID[id] {
		if one.firstCalls != nil && m.isFirstCall(c, one.limit) {
			one.firstCalls[c.via.name] = max(one.firstCalls[c.via.name], c.cost())
		}
		skew := c.skewFor(one.limit)
		if err := one.add(c.begun.Add(-skew), c.ended.Add(skew), c.cost()); err != nil {
			return err
		}
	}
	return nil
}
