package node

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The values of policy.Remedy.Action.
const (
	actionReset  = "reset"
	actionRaise  = "raise"
	actionExempt = "exempt"
)

// isBlocked reports whether l has no units left although none are in use, as only a block causes.
func isBlocked(l policy.LimitResult) bool {
	return !l.Allowed && l.Source.Whole() && l.Capacity > 0 && l.Remaining == 0 && l.ResetAfter == 0
}

// remediesFor returns what to change so that none of the limits in denying denies. forms is the
// policy.LimitSummary.Forms of p.
func remediesFor(p *policy.Policy, forms []limiter.Limit, c *policy.Counters, denying []obstacle) (remedies []policy.Remedy) {
	exempt := []policy.Remedy{{Action: actionExempt}}
	if slices.ContainsFunc(c.Decision.Limits, isBlocked) { // by the configuration, or with its network
		return exempt
	}
	add := func(r policy.Remedy) {
		isSame := func(other policy.Remedy) bool { return other.Action == r.Action && other.Limit == r.Limit }
		if !slices.ContainsFunc(remedies, isSame) {
			remedies = append(remedies, r)
		}
	}

	var endsPause []policy.Remedy // any reset does
	for i := range denying {
		l := &denying[i]
		limit := l.limit
		name := cmp.Or(limit.Name, p.Name)
		reset := policy.Remedy{Action: actionReset, Limit: name}
		kept := keptForms(p, forms, c, &limit)
		if len(p.Limits) == 1 || len(kept) > 0 {
			// With one limit, a reset of the whole key is the simpler command. And unlike one that names the
			// limit, it leaves what the key has used in another tier that is billed.
			reset.Limit = ""
		}

		sharesCounter := func(form limiter.Limit) bool { return form.Tag() == limit.Tag() }
		resettable := !decide.KeepsUsage(limit) && !slices.ContainsFunc(kept, sharesCounter)
		if !resettable {
			reset.Limit = "" // it then ends a ban or a pause, and leaves the usage
		}
		if l.Paused() {
			if resettable || endsPause == nil {
				endsPause = []policy.Remedy{reset}
			}
			if !l.lacksRoom() {
				continue
			}
		}

		banned := l.Cooling && !l.Paused()
		tooSmall := l.Capacity < max(l.cost.units, 1) || (l.RetryAfter == limiter.Never && !l.Lifetime)
		switch {
		case l.cost.fitsNoLimit():
			return exempt
		case resettable && !tooSmall:
			add(reset)
		case limit.Algorithm == limiter.Concurrency:
			return exempt
		default:
			if !takesSpill(p, name) {
				add(raise(l, name))
			}
			if banned {
				add(reset) // a higher count does not end a ban
			}
		}
	}

	isReset := func(r policy.Remedy) bool { return r.Action == actionReset }
	if !slices.ContainsFunc(remedies, isReset) {
		remedies = append(remedies, endsPause...)
	}
	slices.SortStableFunc(remedies, func(a, b policy.Remedy) int { return cmp.Compare(a.Action, b.Action) }) // raises first
	return remedies
}

// takesSpill reports whether another limit of p spills to the named one. A raise of the first limit of
// such a cascade makes room for the whole call, and leaves the customer's credits alone.
func takesSpill(p *policy.Policy, name string) bool {
	own := p.LimitNamed(name)
	return slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool { return l.SpillTo != "" && p.LimitNamed(l.SpillTo) == own })
}

// keptForms returns the durable or billed forms that tiers and overrides give to a limit.
func keptForms(p *policy.Policy, configured []limiter.Limit, c *policy.Counters, limit *limiter.Limit) (kept []limiter.Limit) {
	forms := slices.Clone(configured)
	for i := range c.Decision.Limits {
		inForce, _ := c.Decision.Limits[i].Definition()
		forms = append(forms, inForce)
	}
	for _, form := range forms {
		if decide.KeepsUsage(form) && p.LimitNamed(form.Name) == p.LimitNamed(limit.Name) {
			form.Name = limit.Name
			form.Counter = limit.Counter
			kept = append(kept, form)
		}
	}
	return kept
}

// raise returns the remedy that leaves the key a tenth of its limit, and at least room for the call.
func raise(l *obstacle, name string) policy.Remedy {
	limit := l.limit
	used, isKnown := l.Used()
	used += l.Excess
	room := max(limit.Count/10, l.cost.units, 1)
	taken := used
	if !isKnown && l.Cooling { // a ban hides how much of a bucket is in use
		taken = max(used, limit.Capacity())
	}
	needed := min(taken+l.cost.units, limiter.MaxCount)

	// A token bucket grows with its rate, unless it has a burst. The length of a queue never does.
	// With a count of 0 from a request, the limit does not show a burst that a raise would bring back.
	properties := limit.Algorithm.Properties()
	hasOwnSize := limit.Burst > 0 || properties.Queues || (properties.Bucket && limit.Count == 0)
	isTooSmall := hasOwnSize && limit.Capacity() < needed
	limit.Burst = 0
	if isTooSmall {
		limit.Burst = needed
	}

	added := limit
	enough := min(max(used, limit.Count)+room, limiter.MaxCount)
	added.Count = max(enough-limit.Count, 1)
	limit.Count = max(enough, l.highest)

	spec, addedSpec := policy.SpecOf(&limit), policy.SpecOf(&added)
	return policy.Remedy{
		Action: actionRaise, Limit: name, Add: addedSpec.Get("count"), Rate: spec.Get("count") + "/" + spec.Period, Burst: spec.Get("burst"),
	}
}
