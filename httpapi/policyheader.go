package httpapi

import (
	"github.com/dunglas/httpsfv"

	"github.com/murmurate/murmurate/policy"
)

// policyHeader formats RateLimit-Policy, which lists every limit that applied.
type policyHeader struct {
	policies func() *policy.Set
	cache    setCache[map[string]formattedPolicy]
}

// formattedPolicy is the RateLimit-Policy value of a policy's own limits.
type formattedPolicy struct {
	limits []limitInfo // with only what sameQuotas compares
	value  string
}

// format returns the header's value for limits, from the cache if they are the named policy's
// own.
func (f *policyHeader) format(policyName string, limits []limitInfo) string {
	cached, ok := f.all()[policyName]
	if ok && sameQuotas(cached.limits, limits) {
		return cached.value
	}
	return formatQuotas(limits) // such as an inline limit, or a share of the policy's
}

// sameQuotas reports whether two lists of limits have the same RateLimit-Policy value.
func sameQuotas(cached, limits []limitInfo) bool {
	if len(cached) != len(limits) {
		return false
	}
	for i := range limits {
		a, b := &cached[i], &limits[i]
		if a.name != b.name || a.quota != b.quota || a.window != b.window || a.burst != b.burst || a.unit != b.unit {
			return false
		}
	}
	return true
}

// all returns the header values of the current policies by policy name.
func (f *policyHeader) all() map[string]formattedPolicy {
	return f.cache.get(f.policies(), formatPolicies)
}

// formatPolicies formats RateLimit-Policy for each policy of set.
func formatPolicies(set *policy.Set) map[string]formattedPolicy {
	byPolicy := make(map[string]formattedPolicy)
	for _, p := range set.Policies() {
		var m formattedPolicy
		for i := range p.Limits {
			l := &p.Limits[i]
			if l.Soft {
				continue
			}
			unit := quotaUnit(l.Counts())
			if l.UnitName != "" {
				unit = l.UnitLabel()
			}
			m.limits = append(m.limits, limitInfo{
				name: l.Name, unit: unit, quota: l.Count, window: policy.WindowOf(l), burst: burstOf(l.Algorithm, l.Count, l.Capacity()),
			})
		}
		m.value = formatQuotas(m.limits)
		byPolicy[p.Name] = m
	}
	return byPolicy
}

// formatQuotas formats limits as the value of RateLimit-Policy.
func formatQuotas(limits []limitInfo) string {
	list := make(httpsfv.List, 0, len(limits))
	for i := range limits {
		l := &limits[i]
		if l.uncounted && l.algorithm == 0 && l.quota == 0 { // a client that has reached no node knows no limits
			continue
		}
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
	return marshalList(list)
}

// marshalList formats a structured header. It returns "" for an empty list, and for a name
// that a header cannot hold, which no policy accepts.
func marshalList(list httpsfv.List) string {
	field, err := httpsfv.Marshal(list)
	if err != nil {
		return ""
	}
	return field
}
