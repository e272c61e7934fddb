package response

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/denial"
)

// Violated returns the names of the limits that deny, as they appear in the headers.
func Violated(limits []Limit) []string {
	var names []string
	for i := range limits {
		if !limits[i].allowed {
			names = append(names, limits[i].name)
		}
	}
	return names
}

// CoolingDown reports whether a cooldown or a pause denies.
func CoolingDown(limits []Limit) bool {
	return slices.ContainsFunc(limits, func(l Limit) bool { return l.cooling && !l.allowed })
}

// NeverResets reports whether the limit that is closest to denying is a lifetime limit.
func NeverResets(limits []Limit) bool {
	l := closest(limits)
	return l != nil && l.lifetime
}

// QuotaUsedUp reports whether the denying limit with the longest wait is a quota.
func QuotaUsedUp(limits []Limit) bool {
	longest := closest(limits)
	return longest != nil && !longest.allowed && longest.isQuota
}

// DenialValues returns the numbers for the placeholders of a custom denial. It takes them from the
// headers, so that the two cannot disagree. h must have its Retry-After already.
func (f *HeaderWriter) DenialValues(h http.Header, limits []Limit) *denial.Values {
	legacy := make(http.Header)
	(&HeaderWriter{legacy: true}).WriteLimits(legacy, limits)
	v := &denial.Values{
		Limit:     legacy.Get("Ratelimit-Limit"),
		Remaining: legacy.Get("Ratelimit-Remaining"),
		Reset:     legacy.Get("Ratelimit-Reset"),
	}
	if l := closest(limits); l != nil && l.money {
		quota, _ := l.advertised()
		v.Limit = policy.Amount(clamp(quota)).String()
		v.Remaining = policy.Amount(l.pace.units).String()
	}
	if seconds := RetryAfter(limits); seconds != NoRetry {
		v.RetryAfter = h.Get("Retry-After") // with its jitter
		if at, err := http.ParseTime(v.RetryAfter); err == nil {
			v.RetryAfter = strconv.FormatInt(max(seconds, at.Unix()-f.unixAfter(0)), 10)
		}
	}
	return v
}
