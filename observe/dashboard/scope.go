package dashboard

import (
	"regexp"
	"slices"

	"github.com/murmurate/murmurate/policy"
)

// Confine removes from r what a caller with that scope must not see: the policies of others, and the
// figures that include them. Total then counts a check once for each policy that applied to it.
func (r *Report) Confine(scope *policy.Scope) {
	if scope == nil {
		return
	}
	r.Demo = false
	r.Policies = policiesWithin(r.Policies, scope)
	r.Total = Series{
		Admitted:     sumOf(r.Total.Admitted, r.Policies, func(s *Series) []*uint64 { return s.Admitted }),
		Denied:       sumOf(r.Total.Denied, r.Policies, func(s *Series) []*uint64 { return s.Denied }),
		ShadowDenied: sumOf(r.Total.ShadowDenied, r.Policies, func(s *Series) []*uint64 { return s.ShadowDenied }),
		Errors:       sumOf(r.Total.Errors, r.Policies, func(s *Series) []*uint64 { return s.Errors }),
	}
	r.Latency = Latency{P50: make([]*float64, len(r.Latency.P50)), P99: make([]*float64, len(r.Latency.P99))}
	for i := range r.Members {
		r.Members[i].Keys = 0
		r.Members[i].ChecksPerSecond = 0
	}
	for i := range r.Problems {
		r.Problems[i].Detail = withoutMembersWords(r.Problems[i].Detail)
	}
}

// membersWords matches what a member has added to the detail of a problem. It may name any policy.
var membersWords = regexp.MustCompile(`(?s) \S+ reports: .*`)

func withoutMembersWords(detail string) string { return membersWords.ReplaceAllString(detail, "") }

// policiesWithin returns those of list that scope has. It may change list.
func policiesWithin(list []Policy, scope *policy.Scope) []Policy {
	return slices.DeleteFunc(list, func(p Policy) bool { return !scope.Has(p.Name) })
}

// sumOf adds up one series of each policy. The result has the gaps of whole.
func sumOf(whole []*uint64, policies []Policy, seriesOf func(*Series) []*uint64) []*uint64 {
	sums := make([]*uint64, len(whole))
	for step := range whole {
		if whole[step] == nil {
			continue
		}
		sums[step] = new(uint64)
		for i := range policies {
			if count := seriesOf(&policies[i].Series)[step]; count != nil {
				*sums[step] += *count
			}
		}
	}
	return sums
}
