package decide

import (
	"slices"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/policy"
)

// AddDeniedChecks adds the causes of the denied checks to a dashboard's totals; see activity.DeniedChecks.AddTotals.
func (e *Engine) AddDeniedChecks(totals map[activity.Key]uint64) { e.deniedChecks.AddTotals(totals) }

// countDenied counts a check with the final decision d once, under what denies it longest.
func (e *Engine) countDenied(c *check, r *policy.Request, d *policy.Decision) {
	outcome := outcomeOf(d)
	if outcome != Denied && outcome != ShadowDenied {
		return
	}
	if r.Limit != nil {
		if r.Isolated {
			e.options.Inline.NoteDenied(r.Limit.Name)
		} else {
			e.deniedChecks.Add(policy.InlineName, "", outcome == ShadowDenied)
		}
		return
	}

	p, own := c.denyingPart(d)
	if p == nil {
		return
	}
	var limit string
	switch i := denyingLimit(own); {
	case p.applied.Blocked:
		limit = activity.Blocked
	case i < 0:
	case own.Limits[i].Paused():
		limit = activity.Paused
	default:
		limit = p.applied.Plan.Policy().Limits[i].Name
	}
	e.deniedChecks.Add(own.Policy, limit, outcome == ShadowDenied)
}

// denyingPart returns the part of c that denies longest and its decision, or nil. d is the decision of the
// whole check. A policy in shadow mode is chosen only if d is allowed.
func (c *check) denyingPart(d *policy.Decision) (p *part, own *policy.Decision) {
	if len(c.parts) == 1 {
		return &c.parts[0], d
	}
	for i := range c.parts {
		other := &c.decisions[i]
		denies := other.Denied() && other.Allowed == d.Allowed
		if denies && (own == nil || uint64(other.RetryAfter) > uint64(own.RetryAfter)) { // Never is the largest
			p, own = &c.parts[i], other
		}
	}
	return p, own
}

// countDeniedAtListener is countDenied for the decisions of a listener.
func (e *Engine) countDeniedAtListener(outcome Outcome, decisions []Decision) {
	if outcome != Denied && outcome != ShadowDenied {
		return
	}
	if i := slices.IndexFunc(decisions, func(d Decision) bool { return d.Outcome == outcome }); i >= 0 {
		e.deniedChecks.Add(decisions[i].Label, decisions[i].Limit, outcome == ShadowDenied)
	}
}
