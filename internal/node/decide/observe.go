package decide

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// isCheck reports whether r asks for admission. A peek with a receipt does, and pays later.
func isCheck(r *policy.Request) bool { return !r.Peek || r.Receipt }

// asksAdmission reports whether c is neither a plain peek nor a reset, which are not observed.
func (c *check) asksAdmission(r *policy.Request) bool { return isCheck(r) && c.op != limiter.Reset }

// observe reports a check with the decision d to the observer and the log.
func (e *Engine) observe(c *check, r *policy.Request, d *policy.Decision) {
	// A decision is final if the caller acts on it: it will not retry, and has not gone away.
	willRetry := c.waiting != doesNotWait && !d.Allowed
	final := !willRetry && !slices.ContainsFunc(c.counted, func(p *part) bool { return p.cancelled })
	for i := range c.parts {
		p := &c.parts[i]
		own := c.decisionOf(i, d)
		// A policy that admits what another denies has charged nothing, and is left out.
		if d.Allowed || !own.Allowed || own.Denied() {
			e.observePolicy(c, r, p, own)
		}
		if final && e.keys != nil && !p.applied.Exempt {
			e.recordKey(r, p, own)
		}
	}

	if final && e.checks != nil {
		e.countDenied(c, r, d) // after observePolicy, which lists the name of a one-line limit
		e.checks.CheckOutcome(string(outcomeOf(d)))
	}
}

// decisionOf returns the decision of c.parts[i]. d is that of the whole check.
func (c *check) decisionOf(i int, d *policy.Decision) *policy.Decision {
	if len(c.parts) == 1 {
		return d
	}
	return &c.decisions[i]
}

// observePolicy reports one policy's decision to the observer and the log.
func (e *Engine) observePolicy(c *check, r *policy.Request, p *part, d *policy.Decision) {
	if d.Source == limiter.SourceFailClosed && p.cancelled {
		return // observeFailure counts this as a cancellation, and it is no fault of the owner's
	}
	if counts := e.options.Activity; counts != nil {
		counts.Decision(policyLabel(r, d), string(outcomeOf(d)))
	}
	if o := e.options.Observer; o != nil {
		label := policyLabel(r, d)
		o.Decision(label, string(outcomeOf(d)), d.Source)
		e.observeCause(d.Cause, d.Source)
		if p.applied.UnknownTier {
			o.UnknownTier(label)
		}
		// A denial changes no usage, so a sample of denials is enough for the gauges.
		if p.counts && (d.Allowed || !c.unsampled) {
			e.observeUsage(r, p, d)
		}
	}
	if r.Limit == nil && len(d.Limits) > 0 && !p.applied.CooldownOnly {
		e.noteMistakes(r, p.applied)
	}
	if r.Limit != nil && r.Isolated {
		e.options.Inline.Note(r, keySource(r.Key), string(outcomeOf(d)))
	}
	if r.Limit != nil && len(p.call.Charges) > 0 {
		e.groupNames.note(p.call.Charges[0].Group, policy.InlineName, p.applied.Plan.Namespace())
	}
	if d.Denied() {
		now := time.Now()
		e.observeDenial(r, p.applied, d, now)
		e.rememberDenial(r, p, d, now)
	}
}

// observeCause reports a decision from source, unless its cause is zero.
func (e *Engine) observeCause(cause limiter.Cause, source limiter.Source) {
	if cause != 0 && e.degraded != nil {
		e.degraded.Degraded(cause, source)
	}
}

// observeDenial reports each limit of d that denied to the observer and the log.
func (e *Engine) observeDenial(r *policy.Request, a *policy.Applied, d *policy.Decision, now time.Time) {
	label := policyLabel(r, d)
	for i := range d.Limits {
		l := &d.Limits[i]
		if l.Allowed || l.Source == limiter.SourceFailClosed {
			continue
		}
		limit := a.Plan.Policy().Limits[i].Name
		if o := e.options.Observer; o != nil {
			o.Denied(label, limit)
		}
		kind := denial{policy: label, limit: limit, shadow: d.Shadow}
		if r.Limit != nil {
			kind.limit = policy.InlineName // callers can make up any number of names
		}
		if counts := e.options.Activity; counts != nil {
			counts.Denied(label, kind.limit)
		}
		e.denials.add(kind, now, r.Limit, l.RetryAfter, func() limiter.Subject { return e.fingerprint(a, false) })
	}
}

// observeUsage reports how much of its quotas the key has used, and whether it is near a limit.
func (e *Engine) observeUsage(r *policy.Request, p *part, d *policy.Decision) {
	if r.Limit == nil { // the name of an inline limit must not become a label
		e.observeQuotas(p.applied.Plan, d)
	}
	if e.details != nil && nearLimit(d) {
		e.details.NearLimit(policyLabel(r, d), p.call.Subject.Lo)
	}
}

// observeQuotas reports the used fraction of each quota in d whose usage is known.
func (e *Engine) observeQuotas(plan *policy.Plan, d *policy.Decision) {
	for i := range d.Limits {
		l := &d.Limits[i]
		if l.Algorithm != limiter.Quota || l.Capacity <= 0 {
			continue
		}
		if used, ok := l.Used(); ok {
			fraction := float64(used) / float64(l.Capacity)
			e.options.Observer.QuotaUsed(d.Policy, plan.Policy().Limits[i].Name, fraction, l.ResetAfter)
		}
	}
}

// nearLimit reports whether the key has used at least 90% of one of its limits.
func nearLimit(d *policy.Decision) bool {
	for i := range d.Limits {
		l := &d.Limits[i]
		lastTenth := l.Capacity / 10
		if l.Remaining > lastTenth {
			continue
		}
		if all, ok := l.Combined(); !ok || all.Remaining > lastTenth {
			continue // the key has allowance or credits left
		}
		if used, known := l.Used(); known && used > 0 {
			return true
		}
	}
	return false
}

// recordKey reports one policy's decision to the top keys.
func (e *Engine) recordKey(r *policy.Request, p *part, d *policy.Decision) {
	a := p.applied
	c := topkeys.Check{Policy: a.Plan.Namespace(), Key: a.Key, Fingerprint: p.fingerprint}
	if !p.counts {
		c.Fingerprint = e.fingerprint(a, false)
	}

	if i := denyingLimit(d); i >= 0 {
		c.Denied = true
		c.Shadow = d.Shadow
		if !a.Blocked {
			c.Limit = a.Plan.Policy().Limits[i].Name
		}
	}

	if r.Limit != nil {
		c.InlineName = c.Policy
		c.Policy = policy.InlineName
		if c.Denied && !a.Blocked {
			c.Limit = policy.InlineName // its own name may point into the caller's buffer
		}
	}
	e.keys.RecordKey(c)
}

// denyingLimit returns the index of the limit that denies for longest, or -1. A limit that
// could not be decided has not denied.
func denyingLimit(d *policy.Decision) int {
	found := -1
	for i := range d.Limits {
		l := &d.Limits[i]
		if l.Allowed || l.Source == limiter.SourceFailClosed {
			continue
		}
		if found < 0 || policy.Closer(&l.Result, &d.Limits[found].Result) {
			found = i
		}
	}
	return found
}

// policyLabel returns the policy label of a metric. Callers can make up any number of names
// for inline limits, so those share one label.
func policyLabel(r *policy.Request, d *policy.Decision) string {
	if r.Limit != nil {
		return policy.InlineName
	}
	return d.Policy
}

// outcomeOf returns the result label of d.
func outcomeOf(d *policy.Decision) Outcome {
	switch {
	case d.Allowed && d.Denied():
		return ShadowDenied
	case d.Allowed:
		return Allowed
	case d.Source == limiter.SourceFailClosed:
		return Failed
	}
	return Denied
}
