package decide

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// KeepsUsage reports whether the count of l may be billed, so that only a reset of the whole key may delete it.
func KeepsUsage(l limiter.Limit) bool { return l.Durable || l.Billed() }

// resetLimit clears the counters that the lookups have for t.Limit, and returns what a check meets afterwards.
func (e *Engine) resetLimit(ctx context.Context, set *policy.Set, t *policy.Target, lookups []lookup) (policy.Decision, error) {
	p := lookups[0].policy
	named := p.LimitNamed(t.Limit)
	if named == nil {
		return policy.Decision{}, &policy.InputError{Field: "limit", Detail: fmt.Sprintf("must name a limit of policy %q: murmurate peek shows them", t.Policy)}
	}

	mustStay := func(form limiter.Limit) bool { return p.LimitNamed(form.Name) != named || KeepsUsage(form) }
	var parts []*part
	for i := range lookups {
		l := &lookups[i]
		// A tier or an override can give the limit another counter, and can make that one durable.
		forms := slices.Concat(l.applied.Plan.Policy().Limits, e.otherLimits(l))
		forms = slices.DeleteFunc(forms, mustStay)
		parts = append(parts, e.partsFor(limiter.Reset, l, forms)...)
	}
	if len(parts) == 0 {
		return policy.Decision{}, &policy.InputError{Field: "limit", Detail: "has durable or billed usage: adjust it, or reset the whole key"}
	}

	for _, reset := range parts {
		if err := e.send(ctx, time.Time{}, reset); err != nil {
			return policy.Decision{}, err
		}
		if reset.results[0].Source == limiter.SourceShare {
			return policy.Decision{}, errOnlyShareReset
		}
	}
	after, err := e.PeekIn(ctx, set, t)
	return after.Decision, err
}
