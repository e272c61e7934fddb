package localcount

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Follow records what d, a node's decision on r, says about the key of a.
func (c *Counters) Follow(r *policy.Request, a *policy.Applied, d *policy.Decision) {
	wait, applied := waitUnder(a.Plan, d)
	if !applied { // the node knows an exemption or a secret value that the client does not
		return
	}
	p := c.newPart(r, a)
	if wait > 0 {
		p.call.TTL = min(wait, limiter.MaxPause)
		c.run(&p, limiter.Pause)
		return
	}

	record := policy.ChargeRecordOf(r.Attributes)
	isRepeat := d.Repeated || (record.IsNested() && record.Repeats(a.Plan.Namespace()))
	if !d.Allowed || isRepeat {
		return
	}
	op := limiter.Take
	// The settlement of an estimate goes to the node alone, so a refunded login would stay counted here.
	if r.Peek || r.Receipt {
		op = limiter.Peek
	}
	if !c.run(&p, op) {
		// The node knows better: the key has been reset or refunded, or has a higher limit.
		c.run(&p, limiter.Reset)
		c.run(&p, op)
	}
}

// waitUnder returns how long the limits of plan admit nothing according to d. applied is false if d has none of them.
func waitUnder(plan *policy.Plan, d *policy.Decision) (wait time.Duration, applied bool) {
	for i := range plan.Policy().Limits {
		at := slices.IndexFunc(d.Limits, func(l policy.LimitResult) bool { return l.Name == plan.LimitName(i) })
		if at < 0 {
			continue
		}
		applied = true
		switch l := &d.Limits[at]; {
		case l.Cooling:
			wait = max(wait, l.RetryAfter)
		case !l.Allowed && l.Remaining == 0 && l.Algorithm != limiter.Concurrency: // a slot can be free at any moment
			wait = max(wait, l.NextUnit)
		}
	}
	return wait, applied
}
