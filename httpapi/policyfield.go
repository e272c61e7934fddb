package httpapi

import (
	"github.com/dunglas/httpsfv"

	"github.com/murmurate/murmurate/policy"
)

// policyField makes RateLimit-Policy: every limit that applied.
type policyField struct {
	policies func() *policy.Set
	made     setCache[map[string]madeField]
}

// madeField is the RateLimit-Policy value of a policy's own limits.
type madeField struct {
	limits []limitFields // with only what sameQuotas compares
	field  string
}

func (f *policyField) of(policyName string, limits []limitFields) string {
	made, ok := f.all()[policyName]
	if ok && sameQuotas(made.limits, limits) {
		return made.field
	}
	return quotaField(limits) // a caller's own limit, or a share of the policy's
}

func sameQuotas(made, limits []limitFields) bool {
	if len(made) != len(limits) {
		return false
	}
	for i := range limits {
		a, b := &made[i], &limits[i]
		if a.name != b.name || a.quota != b.quota || a.window != b.window || a.burst != b.burst || a.unit != b.unit {
			return false
		}
	}
	return true
}

// all returns the header values of the current policies by policy name.
func (f *policyField) all() map[string]madeField { return f.made.get(f.policies(), formatPolicies) }

// formatPolicies formats RateLimit-Policy for each policy of set.
func formatPolicies(set *policy.Set) map[string]madeField {
	byPolicy := make(map[string]madeField)
	for _, p := range set.Policies() {
		var m madeField
		for i := range p.Limits {
			l := &p.Limits[i]
			m.limits = append(m.limits, limitFields{
				name: l.Name, unit: quotaUnit(l.Counts()), quota: l.Count, window: policy.WindowOf(l), burst: burstOf(l.Algorithm, l.Count, l.Capacity()),
			})
		}
		m.field = quotaField(m.limits)
		byPolicy[p.Name] = m
	}
	return byPolicy
}

func quotaField(limits []limitFields) string {
	list := make(httpsfv.List, 0, len(limits))
	for i := range limits {
		l := &limits[i]
		item := httpsfv.NewItem(l.name)
		units, seconds := l.advertised()
		item.Params.Add("q", clamp(units))
		if l.unit != "" {
			item.Params.Add("qu", l.unit)
		}
		if seconds > 0 {
			item.Params.Add("w", seconds)
		}
		list = append(list, item)
	}
	return marshal(list)
}

// marshal writes a field. It is empty, so not sent, for an empty list, and
// for a name that a field cannot hold, which no policy accepts.
func marshal(list httpsfv.List) string {
	field, err := httpsfv.Marshal(list)
	if err != nil {
		return ""
	}
	return field
}
