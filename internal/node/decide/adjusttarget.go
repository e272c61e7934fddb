package decide

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// An adjustment often says less than a check. Its key may be "203.0.113.9" for "ip=203.0.113.9/32" in a policy
// without a key of its own, and it may lack the tier. The owners are then asked which counters the key uses, and under which counts.

// adjusted is one form that an adjustment's key may have, with what its owner knows about that form.
type adjusted struct {
	lookup
	// tiers has the limits of each tier that the key may be in. The first are those of the lookup.
	tiers [][]limiter.Limit
	// counters has the owner's answers by tag; see limiter.Adjustment.Survey.
	counters map[uint64]limiter.Result
	// used has the usage of each quota and fixed window at the survey, by tag.
	used map[uint64]int64
	// repeated is set if the owner has said that it knows the adjustment's ID.
	repeated bool

	// limits are those to adjust, and guessed is as in limiter.Adjustment.
	limits  []limiter.Limit
	guessed uint64
}

// The levels of evidence that an adjustment means a certain counter or key, from weakest to strongest.
const (
	abandoned = iota - 1 // a former key that checks no longer use
	neverUsed
	usedEarlier
	inUse
	preferred // a former key with a quota in use, which checks take even if their current key is in use too
	alreadyAdjusted
)

// findAdjusted returns the one of lookups that a changes, with its limits.
func (e *Engine) findAdjusted(ctx context.Context, a *policy.Adjustment, lookups []lookup) (*adjusted, error) {
	own, err := e.policies().Policy(a.Target.Policy)
	if err != nil {
		return nil, err
	}

	// An adjustment charges like a check, for which an address alone is a value of the policy's key.
	lookups = slices.DeleteFunc(lookups, func(l lookup) bool { return l.isAddress })
	lookups, former := e.uniteLookups(ctx, e.policies(), &a.Target, lookups)
	if form, err := e.findEarlierAttempt(ctx, a, former); form != nil || err != nil {
		return form, err
	}

	var best *adjusted
	for _, l := range lookups {
		form := &adjusted{lookup: l, tiers: e.possibleTiers(&a.Target, &l)}

		// Every owner must answer. Otherwise a repeat could change a second form.
		if err := e.survey(ctx, a, form); err != nil {
			return nil, err
		}

		// An unused key gets the form that the policy will build from requests, which comes last.
		isBuilt := a.Target.Attributes == nil && len(own.Key) > 0
		if best == nil || form.evidence() > best.evidence() || (best.evidence() == neverUsed && isBuilt) {
			best = form
		}
	}

	if a.Subtracts() && best.evidence() == neverUsed && best.applied.Plan.Durable() {
		if err := e.requireAllMembers(); err != nil {
			return nil, err
		}
	}

	e.chooseLimits(&a.Target, best)
	return best, nil
}

// findEarlierAttempt returns the one of some former spellings that knows a's ID, or nil. Its counts may have moved
// since, with this adjustment in them.
func (e *Engine) findEarlierAttempt(ctx context.Context, a *policy.Adjustment, former []lookup) (*adjusted, error) {
	s := e.options.Spellings
	mayBeKnown := s.AsWritten() || (s.WereSeparate() && s.Age() <= timing.RememberCall)
	if a.ID == "" || !mayBeKnown {
		return nil, nil
	}
	for _, l := range former {
		form := &adjusted{lookup: l, tiers: e.possibleTiers(&a.Target, &l)}
		if err := e.survey(ctx, a, form); err != nil {
			return nil, err
		}
		if form.repeated {
			e.chooseLimits(&a.Target, form)
			return form, nil
		}
	}
	return nil, nil
}

// requireAllMembers returns an error if a key that its owners do not know may have usage in the share of an
// absent member. A subtraction could miss that usage, because only it shows the key's form and billing day.
func (e *Engine) requireAllMembers() error {
	v := e.options.View()
	for _, member := range v.Holders {
		if !v.Reaches(member) {
			return fmt.Errorf("%w: the key has no usage, except perhaps on the unreachable member %s; "+
				"repeat the adjustment when that member is back or evicted", cluster.ErrNotKept, member)
		}
	}
	return nil
}

// possibleTiers returns the limits that l's key has in each tier that t does not rule out.
func (e *Engine) possibleTiers(t *policy.Target, l *lookup) [][]limiter.Limit {
	inForce := l.applied.Plan.Policy()
	tiers := [][]limiter.Limit{inForce.Limits}
	if t.Tier != "" || l.applied.Tier != "" || l.applied.UnknownTier {
		return tiers
	}
	for _, name := range inForce.TierNames() {
		applied, err := e.Apply(&policy.Request{Policy: t.Policy, Key: l.applied.Key, Tier: name}, true)
		if err == nil && !applied[0].Unlimited { // an error means that a reload has removed the tier
			tiers = append(tiers, applied[0].Plan.Policy().Limits)
		}
	}
	return tiers
}

// survey asks the owner about each counter that form may have.
func (e *Engine) survey(ctx context.Context, a *policy.Adjustment, form *adjusted) error {
	form.counters = make(map[uint64]limiter.Result)
	form.used = make(map[uint64]int64)
	var limits []limiter.Limit
	for _, l := range slices.Concat(form.tiers...) {
		if _, listed := form.counters[l.Tag()]; !listed {
			form.counters[l.Tag()] = limiter.Result{}
			l.NotifyAt = limiter.Thresholds{} // another tier's count could re-arm them
			limits = append(limits, l)
		}
	}

	for chunk := range slices.Chunk(limits, limiter.MaxCharges) {
		question := &limiter.Adjustment{Survey: true, Units: make([]int64, len(chunk))}
		p := e.adjustmentPart(a, &form.lookup, chunk, question)
		if err := e.send(ctx, time.Time{}, p); err != nil {
			return err
		}
		for i, c := range p.call.Charges {
			form.counters[c.Tag] = p.results[i]
			form.used[c.Tag] = usedOf(c.Limit, &p.results[i])
		}
		form.repeated = p.results[0].Repeated
	}
	return nil
}

// evidence returns the strongest evidence that the survey has found for form.
func (form *adjusted) evidence() int {
	if form.repeated {
		return alreadyAdjusted
	}
	if form.isFormerKey {
		hasQuotaInUse := func(l limiter.Limit) bool { return l.Durable && evidenceOf(form.counters[l.Tag()]) == inUse }
		if slices.ContainsFunc(slices.Concat(form.tiers...), hasQuotaInUse) {
			return preferred
		}
		return abandoned
	}
	most := neverUsed
	for _, counter := range form.counters {
		most = max(most, evidenceOf(counter))
	}
	return most
}

// evidenceOf interprets one result of a survey, in which Allowed means that the key has used the limit.
func evidenceOf(counter limiter.Result) int {
	switch {
	case !counter.Allowed:
		return neverUsed
	case counter.ResetAfter == 0:
		return usedEarlier
	default:
		return inUse
	}
}

// likeliestTiers returns the tiers that fit the key's counters best.
func (form *adjusted) likeliestTiers() (likeliest [][]limiter.Limit) {
	best := 0
	for _, limits := range form.tiers {
		fit := 0
		for i := range limits {
			counter := form.counters[limits[i].Tag()]
			fit += 2 * evidenceOf(counter) // usage weighs more than an equal count
			if counter.Limit == limits[i].Count {
				fit++
			}
		}
		if fit > best {
			best = fit
			likeliest = nil
		}
		if fit == best {
			likeliest = append(likeliest, limits)
		}
	}
	return likeliest
}

// chooseLimits sets form.limits. Where t does not determine a count, the one that last applied is used.
func (e *Engine) chooseLimits(t *policy.Target, form *adjusted) {
	tiers := form.likeliestTiers()
	all := slices.Concat(tiers...)
	form.limits = slices.Clone(tiers[0])
	for i := range form.limits {
		l := &form.limits[i]
		byTier := slices.ContainsFunc(all, func(other limiter.Limit) bool { return other.Name == l.Name && other.Count != l.Count })
		unraised := *l
		unraised.Count -= form.applied.Raise(l.Name) // a raise does not tell to which count it is added
		supplied, overridden := e.countSources(t.Policy, &unraised)
		uncertain := byTier || supplied || overridden || !isCounted(&form.applied)

		// The tier of an adjustment may be out of date, or invented by the caller. The period's checks know better.
		counter := form.counters[l.Tag()]
		lastCount := counter.Limit
		if evidenceOf(counter) == inUse && e.isCountOfTier(t.Policy, form, l) {
			uncertain = true
		}

		switch {
		case !l.Durable || !uncertain:
			// The configured count stays.
		case lastCount != limiter.UnknownCount:
			if _, isShort := e.lastingCount(&form.applied, l); isShort {
				lastCount = min(lastCount+form.applied.Raise(l.Name), limiter.MaxCount) // the period's count lacks it
			}
			l.Count = lastCount
		case byTier || (supplied && t.Attributes == nil):
			form.guessed |= 1 << i
		}
	}
}

// isCountOfTier reports whether l has its count because of the tier that the adjustment has named.
func (e *Engine) isCountOfTier(policyName string, form *adjusted, l *limiter.Limit) bool {
	p, err := e.policies().Policy(policyName)
	if err != nil {
		return false
	}
	i := slices.IndexFunc(p.Tiers.Sets, func(tier policy.TierSet) bool { return tier.Name == form.applied.Tier })
	return i >= 0 && hasCount(p, p.Tiers.Sets[i].Limits, l)
}

// hasCount reports whether some limits of p include l with its count.
func hasCount(p *policy.Policy, limits []limiter.Limit, l *limiter.Limit) bool {
	return slices.ContainsFunc(limits, func(other limiter.Limit) bool {
		return p.LimitNamed(other.Name) == p.LimitNamed(l.Name) && other.Count == l.Count
	})
}

// countSources reports whether a key's requests may supply another count than that of l, and whether an
// override for their prefix or network may. Neither is true once the key's own override or the target's
// attributes have set the count, as after a top-up.
func (e *Engine) countSources(policyName string, l *limiter.Limit) (supplied, overridden bool) {
	set := e.policies()
	p, err := set.Policy(policyName)
	if err != nil { // a reload has just removed it
		return false, false
	}
	isSame := func(other limiter.Limit) bool { return p.LimitNamed(other.Name) == p.LimitNamed(l.Name) }
	defaults := slices.Clone(p.Limits)
	for _, tier := range p.Tiers.Sets {
		defaults = append(defaults, tier.Limits...)
	}
	if !hasCount(p, defaults, l) {
		return false, false
	}

	supplied = slices.ContainsFunc(p.Counts, func(c policy.CountFrom) bool { return isSame(limiter.Limit{Name: c.Limit}) })
	networks := e.options.Overrides.Limits(policyName, limiter.Subject{})
	overridden = slices.ContainsFunc(networks, isSame) || slices.ContainsFunc(set.LimitSummary(policyName).GroupForms, isSame)
	return supplied, overridden
}
