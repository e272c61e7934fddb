package response

import (
	"slices"

	"github.com/murmurate/murmurate/policy"
)

// MergeLimits appends the limits of decisions to buf, for the headers of one response. Only
// the limits of a denied decision count as violated. A limit that was checked under several
// keys appears once, with the result that is closest to denying.
func MergeLimits(buf []Limit, decisions ...*policy.Decision) []Limit {
	if len(decisions) == 1 && !needsMerging(decisions[0].Limits) {
		return appendLimits(buf, decisions[0])
	}
	var room [UsualLimits]policy.LimitResult
	all := room[:0]
	for _, d := range decisions {
		for _, l := range d.Limits {
			l.Allowed = l.Allowed || d.Allowed
			same := slices.IndexFunc(all, func(other policy.LimitResult) bool { return other.Name == l.Name })
			switch {
			case same < 0:
				all = append(all, l)
			case policy.Closer(&l.Result, &all[same].Result):
				all[same] = l
			}
		}
	}
	return appendLimits(buf, &policy.Decision{Limits: all})
}

// needsMerging reports whether any of limits denies, or appears twice.
func needsMerging(limits []policy.LimitResult) bool {
	for i := range limits {
		if !limits[i].Allowed {
			return true
		}
		for earlier := range i {
			if limits[earlier].Name == limits[i].Name {
				return true
			}
		}
	}
	return false
}
