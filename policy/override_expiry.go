package policy

import (
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// forever is limiter.Never in a form that is longer than every wait.
const forever time.Duration = math.MaxInt64

// AdjustWaits corrects the waits of d, which a.Plan or a.Uncounted has just decided, if an
// override of the key expires before they end. It calls now only if one expires.
//
// No counter is read, so a corrected wait is the earliest time at which the request can
// pass under what applies afterwards.
func (a *Applied) AdjustWaits(d *Decision, now func() time.Time) {
	if a.expiring != nil && len(d.Limits) > 0 && (d.Remaining == 0 || d.Denied()) {
		a.adjustWaits(d, now())
	}
}

func (a *Applied) adjustWaits(d *Decision, now time.Time) {
	charges := a.Charges(make([]limiter.Charge, 0, 8))
	results := make([]limiter.Result, 0, 8)
	for i := range d.Limits {
		r := d.Limits[i].Result
		if r.Source != limiter.SourceFailClosed && !r.Repeated {
			if r.Remaining == 0 {
				unit := [1]limiter.Charge{charges[i]}
				unit[0].Cost = 1
				r.NextUnit = a.waitAcrossExpiries(r.NextUnit, &unit[0], &r, unit[:], now)
			}
			if !r.Allowed {
				r.RetryAfter = a.waitAcrossExpiries(r.RetryAfter, &charges[i], &r, charges, now)
			}
		}
		results = append(results, r)
	}
	a.Plan.DecideInto(d, d.Cost, results)
}

// waitAcrossExpiries returns the time until charge is admitted, as overrides expire one
// after another. current and r are the wait and the result under the limit in force. all
// holds every charge of the request.
func (a *Applied) waitAcrossExpiries(current time.Duration, charge *limiter.Charge, r *limiter.Result, all []limiter.Charge, now time.Time) time.Duration {
	if current == limiter.Never {
		current = forever
	}
	for c, wait := a.expiring, current; ; {
		end := c.timeLeft(now)
		switch {
		case wait < end:
			return wait
		case end == forever:
			return limiter.Never
		}
		c = c.successor
		wait = forever
		if a.canPass(c, all) {
			wait = max(end, a.carriedWait(c, current, charge, r))
		}
	}
}

// timeLeft returns how long c applies. c may be nil, for no override. An override applies for a
// moment beyond its expiry, until its node has removed it.
func (c *CompiledOverride) timeLeft(now time.Time) time.Duration {
	if c == nil || c.expires.IsZero() {
		return forever
	}
	return max(c.expires.Sub(now), time.Millisecond)
}

// canPass reports whether unused counters would admit the charges under c, which may be nil.
func (a *Applied) canPass(c *CompiledOverride, charges []limiter.Charge) bool {
	if c != nil && c.effect.Blocked {
		return false
	}
	for i := range charges {
		if a.Plan.cascadeOf(charges[i].Tag) != nil {
			continue // the cost need not fit in one limit
		}
		if l := a.limitUnder(c, charges[i].Limit); l != nil && !l.Soft && charges[i].Cost > l.Capacity() {
			return false
		}
	}
	return true
}

// carriedWait returns how long the counter that gave r still denies charge if c takes over,
// or 0 if that is not known. current is its wait under the limit in force.
func (a *Applied) carriedWait(c *CompiledOverride, current time.Duration, charge *limiter.Charge, r *limiter.Result) time.Duration {
	before := charge.Limit
	after := a.limitUnder(c, charge.Limit)
	if a.Blocked || after == nil || after.Tag() != charge.Tag {
		return 0 // the counter was not read, or another one takes over
	}
	if cascade := a.Plan.cascadeOf(charge.Tag); cascade != nil {
		return a.carriedCascadeWait(c, current, cascade)
	}
	exhausted := !after.Soft && max(before.Capacity()-r.Remaining, 0)+r.Excess+charge.Cost > after.Capacity()
	switch {
	case exhausted && after.Calendar == limiter.Lifetime:
		return forever
	case exhausted && after.Count <= before.Count && current != forever:
		return current
	case exhausted && after.Algorithm.Windowed():
		return r.ResetAfter
	case r.Cooling && (charge.Cooldown == 0 || charge.Escalation != nil || r.ResetAfter == limiter.Never) && current != forever:
		return current // a pause, or a cooldown whose length is not known
	case r.Cooling:
		return min(current, r.ResetAfter, charge.Cooldown)
	}
	return 0
}

// limitUnder returns the limit that takes the place of l, a limit of a.Plan, under c, which
// may be nil. It returns nil if there is none, or if the request decides a count that is not known.
func (a *Applied) limitUnder(c *CompiledOverride, l *limiter.Limit) *limiter.Limit {
	r := a.expiring.rules
	tier := r.tiers[a.Tier]
	p := r.plans[tier].policy
	own := p.LimitNamed(l.Name)
	switch {
	case c != nil && (c.effect.Unlimited || c.replaces(p, own)):
		if c.plans == nil {
			return nil
		}
		return c.plans[tier].policy.LimitNamed(l.Name)
	case r.isUnlimited(tier):
		return nil
	}

	after := own
	if c != nil && c.plans != nil {
		after = c.plans[tier].policy.LimitNamed(l.Name) // c may have Changes for it
	}
	switch {
	case !slices.ContainsFunc(r.counts, func(s countSource) bool { return own == &p.Limits[s.limit] }):
		return after
	case a.expiring.effect.Unlimited || a.expiring.replaces(p, own):
		return nil
	case len(a.expiring.effect.Changes) == 0:
		return l // it has the request's count
	}
	supplied := max(l.Count-a.expiring.effect.added(p, own), 0)
	if c != nil {
		supplied = c.effect.raisedCount(supplied, p, own)
	}
	return new(withCount(*after, supplied))
}
