package policy

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// IsStrict reports whether a client that reaches no node must deny the requests of p, or those of one of its tiers.
func IsStrict(p *Policy) bool {
	switch {
	case p.Shadow, p.OnUnreachable == Allow:
		return false
	case p.OnUnreachable == Deny:
		return true
	}
	tierHasQuota := func(tier TierSet) bool { return HasHardQuota(tier.Limits) }
	return HasHardQuota(p.Limits) || slices.ContainsFunc(p.Tiers.Sets, tierHasQuota)
}

// HasHardQuota reports whether one of the limits is kept on disk and can deny.
func HasHardQuota(limits []limiter.Limit) bool {
	return slices.ContainsFunc(limits, func(l limiter.Limit) bool { return l.Durable && !l.Soft })
}
