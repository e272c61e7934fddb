package decide

import (
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// spillCascades returns the limits of a that share a cost.
func spillCascades(a *policy.Applied) []limiter.SpillCascade {
	if !a.Plan.Durable() {
		return nil
	}
	call := limiter.Call{Charges: a.Charges(nil)}
	linkByCounter(call.Charges, a)
	return call.SpillCascades()
}

// linkByCounter applies spillingToCounter to the charges of a.
func linkByCounter(charges []limiter.Charge, a *policy.Applied) {
	for i := range charges {
		charges[i].Limit = spillingToCounter(charges[i].Limit, a.Plan.Policy().Limits)
	}
}

// spillingToCounter returns l, or a copy whose SpillTo is the counter of the renamed limit that it names.
// Owners and receipts know a limit only by its counter.
func spillingToCounter(l *limiter.Limit, limits []limiter.Limit) *limiter.Limit {
	if l.SpillTo == "" {
		return l
	}
	for i := range limits {
		if to := &limits[i]; to.Name == l.SpillTo && to.Counter != "" {
			renamed := *l
			renamed.SpillTo = to.Counter
			return &renamed
		}
	}
	return l
}
