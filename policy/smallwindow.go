package policy

import (
	"fmt"

	"github.com/murmurate/murmurate/limiter"
)

// leastSlidingRequests is the fewest requests per period for which a sliding window is
// accurate enough. Its estimate for evenly spaced requests is up to one request too high,
// so from here on a steady client can use at least 90% of the limit.
const leastSlidingRequests = 10

// smallWindowWarnings warns of sliding windows that hold too few requests. The overrides may be
// very many, so they share one warning.
func (p *Policy) smallWindowWarnings() []Warning {
	warnings := p.smallWindowsIn(p.Limits, "limits")
	for i := range p.Tiers.Sets {
		warnings = append(warnings, p.smallWindowsIn(p.Tiers.Sets[i].Limits, indexed("tiers.sets", i)+".limits")...)
	}
	var inOverrides []Warning
	for i := range p.Overrides {
		inOverrides = append(inOverrides, p.smallWindowsIn(p.Overrides[i].Limits, indexed("overrides", i)+".limits")...)
	}
	if more := len(inOverrides) - 1; more > 0 {
		inOverrides = inOverrides[:1]
		inOverrides[0].Detail += fmt.Sprintf(" (also in %d more of the overrides' limits)", more)
	}
	return append(warnings, inOverrides...)
}

// smallWindowsIn returns the warnings of smallWindowWarnings for the list of limits at
// path.
func (p *Policy) smallWindowsIn(limits []limiter.Limit, path string) (warnings []Warning) {
	for i := range limits {
		l := &limits[i]
		if l.Algorithm != limiter.SlidingWindow || isMoney(*l) {
			continue
		}
		cost := p.defaultCost()
		if named := p.Cost.named(p.limitCost(l)); named != nil {
			cost = max(named.defaultCost(), 1)
		}
		requests := l.Count / cost
		instead := limiter.SlidingLog
		if requests == 0 || requests >= leastSlidingRequests {
			continue
		}
		if l.Count > limiter.MaxLogCount {
			instead = limiter.TokenBucket
		}
		warnings = append(warnings, Warning{indexed(path, i), fmt.Sprintf(
			"sliding_window is an estimate that can be one request too high, and this limit holds only %d, "+
				"so it denies clients that stay below the rate: use %v, which is exact", requests, instead)})
	}
	return warnings
}
