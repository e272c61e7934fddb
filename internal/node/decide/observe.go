package decide

import (
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Outcomes of a decision, as an [Observer] hears them.
const (
	outcomeAllowed      = "allowed"
	outcomeDenied       = "denied"
	outcomeShadowDenied = "shadow_denied"
	outcomeError        = "error"
)

// observe reports one policy's decision to the observer and the log. s holds its call, and
// may be nil if the policy counts nothing.
func (e *Engine) observe(r *policy.Request, a *policy.Applied, d *policy.Decision, s *scratch) {
	if d.Source == limiter.SourceFailClosed && s != nil && s.cancelled {
		return
	}
	o, name := e.options.Observer, label(r, d)
	if o != nil {
		o.Decision(name, outcome(d), d.Source)
		if a.UnknownTier {
			o.UnknownTier(name)
		}
		// A denial uses nothing up, so the gauges of usage can do with a sample of them.
		if s != nil && (d.Allowed || !s.unsampled) {
			e.observeUsage(name, r, a, d, s)
		}
	}
	if r.Limit == nil && len(d.Limits) > 0 {
		e.noteMistakes(r, a)
	}
	if d.Source == limiter.SourceSketch {
		e.outages.crowded(func() string { return e.options.View().OwnerID(e.counterSubject(r, a, false)) })
	}
	if !d.Denied() {
		return
	}
	for i := range d.Limits {
		l := &d.Limits[i]
		if l.Allowed || l.Source == limiter.SourceFailClosed {
			continue
		}
		limit := a.Plan.Policy().Limits[i].Name
		if o != nil {
			o.Denied(name, limit)
		}
		if r.Limit != nil {
			limit = policy.InlineName // its callers may give it any number of names
		}
		e.denials.report(denial{name, limit, d.Shadow}, l.RetryAfter, func() limiter.Subject { return e.subject(a, false) })
	}
}

func (e *Engine) observeUsage(name string, r *policy.Request, a *policy.Applied, d *policy.Decision, s *scratch) {
	if r.Limit == nil { // the names of others are the callers'
		e.observeQuotas(a.Plan, d)
	}
	if e.details != nil && nearLimit(d) {
		e.details.NearLimit(name, s.call.Subject.Lo)
	}
}

// observeQuotas tells how much of the quotas of plan the key has used, if their
// owner said so.
func (e *Engine) observeQuotas(plan *policy.Plan, d *policy.Decision) {
	for i := range d.Limits {
		l := &d.Limits[i]
		if used, ok := l.Used(); ok && l.Algorithm == limiter.Quota && l.Capacity > 0 {
			e.options.Observer.QuotaUsed(d.Policy, plan.Policy().Limits[i].Name, float64(used)/float64(l.Capacity), l.ResetAfter)
		}
	}
}

// nearLimit reports whether the key has used at least 90% of one of its limits.
func nearLimit(d *policy.Decision) bool {
	for i := range d.Limits {
		if l := &d.Limits[i]; l.Remaining <= l.Capacity/10 {
			if used, known := l.Used(); known && used > 0 {
				return true
			}
		}
	}
	return false
}

func (e *Engine) observeSettlement(outcome string) {
	if o := e.options.Observer; o != nil {
		o.Settlement(outcome)
	}
}

// label is the policy label of a metric. Names that callers make up are
// unbounded, so all inline limits share one.
func label(r *policy.Request, d *policy.Decision) string {
	if r.Limit != nil {
		return policy.InlineName
	}
	return d.Policy
}

// outcome is the result label of a metric.
func outcome(d *policy.Decision) string {
	switch {
	case d.Allowed && d.Denied():
		return outcomeShadowDenied
	case d.Allowed:
		return outcomeAllowed
	case d.Source == limiter.SourceFailClosed:
		return outcomeError
	}
	return outcomeDenied
}
