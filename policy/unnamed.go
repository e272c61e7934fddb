package policy

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/murmurate/murmurate/limiter"
)

// Limits with a name share a counter whatever their counts, because the name says that they are one limit.
// Nothing says so of limits without a name, so each of their rates has a counter of its own.

// inlineCounter returns the Counter of l, an inline limit with the given name. It identifies stored
// counters, so it must not change.
func inlineCounter(name string, l *limiter.Limit) string {
	if name != InlineName {
		return name
	}
	counter := InlineName + "." + strconv.FormatInt(l.Count, 10)
	if capacity := l.Capacity(); capacity != l.Count {
		counter += "." + strconv.FormatInt(capacity, 10)
	}
	return counter
}

// IsUnnamed reports whether p has inline limits without a name.
func (p *Plan) IsUnnamed() bool { return p.policy.Name == InlineName }

// WithSharedCounters returns p, which must be unnamed, with the counters of release 0.7. Those are shared by
// all limits with the same algorithm and period.
func (p *Plan) WithSharedCounters() *Plan {
	limits := slices.Clone(p.policy.Limits)
	for i := range limits {
		limits[i].Counter = InlineName
	}
	shared := NewPlan(p.policy.withLimits(limits))
	shared.markInline()
	return shared
}

// CounterNames returns each Counter that p or one of its tiers gives to own, a limit of p. Only the limits of an
// unnamed [Inline] policy have several.
func (p *Policy) CounterNames(own *limiter.Limit) []string {
	names := []string{own.Counter}
	for i := range p.Tiers.Sets {
		for _, l := range p.Tiers.Sets[i].Limits {
			if name := cmp.Or(l.Counter, own.Counter); l.Name == own.Name && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
