package dashboard

import (
	"slices"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/policy"
)

// Viewer says what the reader of a report may see, and whose series it wants.
type Viewer struct {
	// Scope is nil for everything.
	Scope *policy.Scope
	// InlineNames is set if the reader may list the one-line limits.
	InlineNames bool
	// Selection is nil for the first page of a list.
	Selection *Selection
}

// addPolicies sets the policies of r, and confines r to what v may see.
func (c *chart) addPolicies(r *Report, configured []policy.Policy, v Viewer) {
	r.Policies = policiesWithin(c.policies(configured), v.Scope)
	selected := v.Selection.among(r.Policies)
	r.Policies = slices.DeleteFunc(r.Policies, func(p Policy) bool { return !selected[p.Name] && !p.wasUsed })
	for i := range r.Policies {
		// The totals of a scope are the sums of its policies, selected or not.
		if p := &r.Policies[i]; selected[p.Name] || v.Scope != nil {
			p.Series = c.series(activity.Decisions, p.Name)
		}
	}
	c.confine(r, v.Scope)

	r.Policies = slices.DeleteFunc(r.Policies, func(p Policy) bool { return !selected[p.Name] && p.isConfigured })
	for i := range r.Policies {
		if p := &r.Policies[i]; !selected[p.Name] {
			p.Series = Series{}
		}
	}
}

// confine is [Report.Confine], and also fills in the totals that a report's policies do not give.
func (c *chart) confine(r *Report, scope *policy.Scope) {
	if scope == nil {
		return
	}
	r.Confine(scope)
	for _, limit := range c.inlineLimits(scope) {
		series := c.inlineSeries(limit.Name)
		addSteps(r.Total.Admitted, series.Admitted)
		addSteps(r.Total.Errors, series.Errors)
	}

	// A check that two policies deny counts once, as in r.Denials.
	r.Total.Denied = c.withGaps(make([]uint64, c.steps))
	for key := range c.table.Columns {
		if isDenialWithin(key, scope) && key.Kind != activity.ShadowDeniedBy {
			addSteps(r.Total.Denied, c.withGaps(c.counts(key)))
		}
	}
}

// addSteps adds more to sums. Both have the same gaps.
func addSteps(sums, more []*uint64) {
	for i := range sums {
		if sums[i] != nil {
			*sums[i] += *more[i]
		}
	}
}
