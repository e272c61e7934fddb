package policy

import (
	"cmp"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// NoTier is the [Target.Tier] of a key whose requests have none of the policy's tiers.
const NoTier = "-"

// ConditionalResult is the result of one limit that may apply to a key.
type ConditionalResult struct {
	LimitResult
	// Tiers lists the tiers that have this limit, with [NoTier] for the policy's own. It is
	// empty if the tier is known or makes no difference.
	Tiers []string
	// CountFrom, if not empty, is the source of the limit's unknown count. The result then
	// assumes the default or the highest count, and only its usage holds.
	CountFrom string
	// Override is set if the limit is that of an override for a prefix or a network.
	Override bool
}

// Lookup reads the counters of t under every limit that can apply to it. There may be
// several, because the tier, counts and override can depend on the request and not only
// on the key.
//
// checks has a request for each key of t; see [Set.TargetKeys]. networks are the limits
// of the policy's run-time overrides for networks. peek is called once, and returns a
// decision for each element without charging it. The error is an [InputError].
func (s *Set) Lookup(t *Target, checks []Request, o MatchOptions, networks []limiter.Limit, peek func([]Applied) []Decision) (Counters, error) {
	r, ok := s.byName[t.Policy]
	if !ok {
		return Counters{}, s.unknownPolicyError(t.Policy)
	}
	if len(checks) == 0 { // an exempt request
		return Counters{Decision: Decision{Result: limiter.Result{Allowed: true, Source: limiter.SourceNone}, Policy: t.Policy}}, nil
	}
	o.Lookup = true
	keys := make([]keyLookup, len(checks))
	for i := range checks {
		applied, err := s.Apply(nil, &checks[i], o)
		if err != nil {
			return Counters{}, err
		}
		keys[i].applied = applied[0]
	}
	known, err := r.factsOf(t, keys[len(keys)-1].applied.Key)
	if err != nil {
		return Counters{}, err
	}
	groups := groupOverrides{configured: s.LimitSummary(t.Policy).groups, runtimeLimits: networks}
	var all []Applied
	for i := range keys {
		keys[i].findVariants(r, &known, &o, groups)
		all = keys[i].appendPeeks(all, r)
	}
	decisions := peek(all)

	var c Counters
	var each []Decision
	for i := range keys {
		n := keys[i].numPeeks()
		one := keys[i].counters(decisions[:n])
		decisions = decisions[n:]
		each = append(each, one.Decision)
		if totalUsed(&one) >= totalUsed(&c) {
			c = one
		}
	}
	c.Decision = MostUsed(each[0], each[1:]...)
	c.Tier = known.tierName
	if len(c.DependsOn) > 0 {
		c.Hint = r.lookupHint(t, c.DependsOn)
	}
	return c, nil
}

// totalUsed returns the units used across all limits of c. It ranks the keys of a target.
func totalUsed(c *Counters) (units int64) {
	for i := range c.Decision.Limits {
		used, _ := c.Decision.Limits[i].Used()
		units += used + c.Decision.Limits[i].Excess
	}
	return units
}

// variant is one form that a limit of a policy can have for a key.
type variant struct {
	ConditionalResult
	form limiter.Limit
	// assumed is set if the form has the default in place of an unknown count.
	assumed bool
}

// keyLookup is the lookup of one key.
type keyLookup struct {
	applied Applied
	// variants holds the variants of each limit. The first applies to a request with only
	// the known facts. It is empty if the key is blocked or unlimited.
	variants [][]variant
	// dependsOn lists what selects among the variants, and overrideDependsOn what selects
	// those of overrides.
	dependsOn, overrideDependsOn []string
}

// groupOverrides are the overrides for prefixes and networks, which a key alone may not rule out.
type groupOverrides struct {
	configured    []*Override
	runtimeLimits []limiter.Limit // of networks
}

// maxVariants is the number of a limit's variants at which overrides add no more. It bounds the peeks that
// a policy with very many overrides causes.
func (r *rules) maxVariants() int { return len(r.plans) + 101 }

// findVariants sets k.variants to the forms that each limit can have under the tiers,
// counts and overrides that the known facts do not rule out.
func (k *keyLookup) findVariants(r *rules, known *targetFacts, o *MatchOptions, groups groupOverrides) {
	if !k.applied.Blocked && r.isUnlimited(known.tier) {
		priced := k.applied.Plan
		r.useTier(&k.applied, known.tier)
		r.applyOverrides(&k.applied, known.tier, o, known.addr)
		k.realignCosts(priced) // only the overridden limits apply in this tier
	}
	if k.applied.Blocked || k.applied.Unlimited {
		return
	}
	p := r.policy()
	tiers := map[int]string{known.tier: ""}
	if !known.hasTier {
		tiers[0] = NoTier
		for name, plan := range r.tiers {
			tiers[plan] = name
		}
	}
	k.variants = make([][]variant, len(k.applied.Plan.policy.Limits)) // overrides may leave fewer than p has
	overridden := &noOverride
	for _, tier := range slices.Sorted(maps.Keys(tiers)) {
		if tier != known.tier && r.isUnlimited(tier) {
			continue // it has no counters that the policy's own limits do not show
		}
		a := k.applied
		a.Plan = r.plans[tier]
		overridden = r.applyOverrides(&a, tier, o, known.addr)
		if known.request != nil {
			if plan, err := r.withAnchors(a.Plan, known.request, overridden.Limits); err == nil { // Apply has reported an error
				a.Plan = plan
			}
		}
		for i, form := range a.Plan.policy.Limits {
			j := slices.IndexFunc(r.counts, func(s countSource) bool { return p.Limits[s.limit].Name == form.Name })
			count, hasCount := known.counts[i] // i is an index of p's limits unless form is overridden
			own := p.LimitNamed(form.Name)
			switch {
			case j < 0 || p.isReplaced(own, overridden.Limits):
				k.add(i, variant{form: form}, tiers[tier])
			case hasCount:
				k.add(i, variant{form: withCount(form, overridden.raisedCount(count, p, own))}, tiers[tier])
			default:
				unknown := ConditionalResult{CountFrom: r.counts[j].from.String()}
				k.add(i, variant{ConditionalResult: unknown, form: form, assumed: true}, tiers[tier])
				highest := overridden.raisedCount(r.counts[j].max, p, own)
				k.add(i, variant{ConditionalResult: unknown, form: withCount(form, highest)}, tiers[tier])
				k.dependOn("counts." + form.Name)
			}
		}
	}
	for _, variants := range k.variants {
		for i := range variants {
			if v := &variants[i]; len(v.Tiers) == len(tiers) {
				v.Tiers = nil
			} else {
				k.dependOn("tier")
			}
		}
	}
	if r.inline != "" && len(p.Tiers.Sets) > 0 {
		k.addOccasionalVariants(p, overridden)
	}
	if len(overridden.Limits) == 0 {
		k.addOverrideVariants(r, known, groups)
	}
}

// realignCosts gives each limit of k the cost that it had in an earlier plan, which had at least those limits.
func (k *keyLookup) realignCosts(earlier *Plan) {
	a := &k.applied
	if a.costs == nil {
		return
	}
	costs := make([]LimitCost, len(a.Plan.policy.Limits))
	for i := range costs {
		if j := earlier.policy.limitIndex(a.Plan.policy.Limits[i].Name); j >= 0 {
			costs[i] = a.costs.limits[j]
		}
	}
	a.costs = &appliedCosts{limits: costs}
}

// addOccasionalVariants adds the limits that only some checks of the inline policy p bring.
func (k *keyLookup) addOccasionalVariants(p *Policy, overridden *Override) {
	for _, form := range p.Tiers.Sets[0].Limits {
		i := slices.IndexFunc(k.variants, func(variants []variant) bool { return variants[0].form.Name == form.Name })
		if i < 0 {
			continue // the key is exempt from this limit
		}
		own := p.LimitNamed(form.Name)
		if p.isReplaced(own, overridden.Limits) {
			// An override sets the count, but takes the algorithm and the burst from each check.
			onlyCountDiffers := len(p.Limits) == 1 && form.Algorithm == own.Algorithm && form.Burst == own.Burst && form.Counter == own.Counter
			if onlyCountDiffers {
				continue
			}
			form.Count = k.variants[i][0].form.Count
		} else {
			form = overridden.changed(form, p, own)
		}
		k.dependOn("rate")
		if !slices.ContainsFunc(k.variants[i], func(v variant) bool { return sameLimit(v.form, form) }) {
			k.variants[i] = append(k.variants[i], variant{form: form})
		}
	}
}

// withCount returns l with Count set to count, or l unchanged for defaultCount. A count of 0
// also clears the burst.
func withCount(l limiter.Limit, count int64) limiter.Limit {
	if count == defaultCount {
		return l
	}
	l.Count = count
	if count == 0 {
		l.Burst = 0 // a bucket that never refills must not start full
	}
	return l
}

// addOverrideVariants adds the limits of the overrides that cannot be ruled out for the
// key.
func (k *keyLookup) addOverrideVariants(r *rules, known *targetFacts, groups groupOverrides) {
	p := r.policy()
	hasAddress := known.addr.IsValid() || r.addressIn(k.applied.Key).IsValid()
	add := func(limits []limiter.Limit, field string, inheritDurable bool) {
		for _, form := range limits {
			replaced := p.LimitNamed(form.Name)
			i := slices.IndexFunc(p.Limits, func(own limiter.Limit) bool {
				return replaced != nil && own.Name == replaced.Name && canReplace(&form, &own)
			})
			if i < 0 || len(k.variants[i]) >= r.maxVariants() {
				continue
			}
			form = replacement(form, replaced)
			if inheritDurable {
				form.Durable = p.Limits[i].Durable && form.Algorithm.Windowed()
			}
			k.add(i, variant{form: form, ConditionalResult: ConditionalResult{Override: true}}, "")
			if !slices.Contains(k.overrideDependsOn, field) {
				k.overrideDependsOn = append(k.overrideDependsOn, field)
			}
		}
	}
	for _, o := range groups.configured {
		switch {
		case o.KeyPrefix != "" && isFingerprint(k.applied.Key):
			add(r.formsOf(o, known), "key", false)
		case o.CIDR != "" && !hasAddress:
			add(r.formsOf(o, known), "attributes.ip", false)
		}
	}
	if !hasAddress {
		add(groups.runtimeLimits, "attributes.ip", true)
	}
}

// formsOf returns the limits of a configured override in each tier that the known facts allow.
func (r *rules) formsOf(o *Override, known *targetFacts) (forms []limiter.Limit) {
	for tier, plan := range r.plans {
		if known.hasTier && tier != known.tier {
			continue
		}
		for i := range o.Limits {
			l := &o.Limits[i]
			forms = append(forms, o.limitOver(l, plan.policy.LimitNamed(l.Name)))
		}
	}
	return forms
}

// add lists v as a variant of the limit with the given index, for a tier.
func (k *keyLookup) add(limit int, v variant, tier string) {
	variants := k.variants[limit]
	i := slices.IndexFunc(variants, func(other variant) bool {
		return sameLimit(other.form, v.form) && other.assumed == v.assumed && other.Override == v.Override
	})
	if i < 0 {
		i = len(variants)
		variants = append(variants, v)
	}
	if !v.Override {
		variants[i].Tiers = append(variants[i].Tiers, tier)
	}
	k.variants[limit] = variants
}

// sameLimit reports whether a and b are one variant.
func sameLimit(a, b limiter.Limit) bool { return limiter.EqualLimits(a, b) }

// dependOn adds field to k.dependsOn, unless it is there already.
func (k *keyLookup) dependOn(field string) {
	if !slices.Contains(k.dependsOn, field) {
		k.dependsOn = append(k.dependsOn, field)
	}
}

// numPeeks returns the most variants that any limit has, and at least 1. One peek reads one variant
// of every limit.
func (k *keyLookup) numPeeks() int {
	n := 1
	for _, variants := range k.variants {
		n = max(n, len(variants))
	}
	return n
}

// appendPeeks appends enough peeks to read every variant of every limit. Peek n reads variant n
// of each limit, wrapping around for limits that have fewer.
func (k *keyLookup) appendPeeks(all []Applied, r *rules) []Applied {
	for n := range k.numPeeks() {
		a := k.applied
		if len(k.variants) > 0 {
			limits := make([]limiter.Limit, len(k.variants))
			for i, variants := range k.variants {
				limits[i] = variants[n%len(variants)].form
			}
			a.Plan = r.newPlan(a.Plan.policy, limits)
		}
		all = append(all, a)
	}
	return all
}

// counters returns the counters of the key, given the decisions of its peeks.
func (k *keyLookup) counters(decisions []Decision) Counters {
	c := Counters{Decision: decisions[0], DependsOn: k.dependsOn}
	var hasOtherLimits, hasOverride bool
	for i, variants := range k.variants {
		for n := range variants {
			variants[n].LimitResult = decisions[n].Limits[i]
		}
		fit := fittingVariants(variants)
		hasOtherLimits = hasOtherLimits || len(fit) == 0 || fit[0] != &variants[0]
		hasOverride = hasOverride || (len(fit) > 0 && fit[0].Override) // overrides are listed last
	}
	if hasOverride {
		c.DependsOn = slices.Concat(c.DependsOn, k.overrideDependsOn)
	}
	if len(c.DependsOn) == 0 {
		return c
	}
	for i, variants := range k.variants {
		if !hasOverride {
			variants = slices.DeleteFunc(variants, func(v variant) bool { return v.Override })
		}
		if hasOtherLimits {
			c.Decision.Limits[i] = likeliestVariant(variants).LimitResult
		}
		for _, v := range variants {
			// The highest count shows all usage, except that of a bucket which it has refilled.
			shownByHighest := v.assumed && slices.ContainsFunc(variants, func(other variant) bool {
				return !other.assumed && other.CountFrom != "" && other.form.Tag() == v.form.Tag() && other.inUse()
			})
			if v.inUse() && !shownByHighest {
				c.InUse = append(c.InUse, v.ConditionalResult)
			}
		}
	}
	return c
}

// inUse reports whether v's counter has usage or is in a cooldown.
func (v *variant) inUse() bool { return v.ResetAfter != 0 || v.Cooling }

// fittingVariants returns the variants that are consistent with a limit's usage: no other
// counter is in use, and the usage does not exceed their capacity.
func fittingVariants(variants []variant) (fit []*variant) {
	var tag uint64
	var most int64
	for i := range variants {
		v := &variants[i]
		used, _ := v.Used()
		used += v.Excess
		switch {
		case used == 0:
		case most > 0 && tag != v.form.Tag():
			return nil
		default:
			tag = v.form.Tag()
			most = max(most, used)
		}
	}
	for i := range variants {
		if v := &variants[i]; most == 0 || (v.form.Tag() == tag && (v.Capacity >= most || v.Soft)) {
			fit = append(fit, v)
		}
	}
	return fit
}

// likeliestVariant returns the first variant that admits a request, or else the one that
// does so soonest. It prefers variants that are consistent with the usage.
func likeliestVariant(variants []variant) *variant {
	candidates := fittingVariants(variants)
	if len(candidates) == 0 {
		for i := range variants {
			candidates = append(candidates, &variants[i])
		}
	}
	return slices.MinFunc(candidates, func(a, b *variant) int {
		return cmp.Compare(uint64(a.RetryAfter), uint64(b.RetryAfter)) // Never is the largest
	})
}
