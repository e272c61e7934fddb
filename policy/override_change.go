package policy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// LimitChange raises the count of a limit, or sets its burst, and leaves the rest as it is. It applies to
// whatever limit the key has otherwise: that of its tier, a count that its request supplies, or another
// override's. It has no effect on a key that is unlimited.
type LimitChange struct {
	// Name names one of the policy's limits. It may be empty if there is only one.
	Name string
	// Add is added to the count.
	Add int64
	// Burst, if not 0, replaces the burst in the tiers whose algorithm has one.
	Burst int64
	// Currency is required for a money limit, and is its UnitName, such as "usd". Add and Burst are
	// then each an [Amount].
	Currency string
}

// SetsLimits reports whether o has Limits or Changes.
func (o *Override) SetsLimits() bool { return len(o.Limits)+len(o.Changes) > 0 }

// Raises reports whether o adds to the count of a limit.
func (o *Override) Raises() bool {
	return slices.ContainsFunc(o.Changes, func(c LimitChange) bool { return c.Add > 0 })
}

// ChangedLimit returns the limit of p that a [LimitChange] with the given name is for, or nil.
func (p *Policy) ChangedLimit(name string) *limiter.Limit {
	if i := p.limitIndex(name); i >= 0 {
		return &p.Limits[i]
	}
	return nil
}

// ChangeApplies reports whether p has the limit that c is for, in the same currency.
func (p *Policy) ChangeApplies(c *LimitChange) bool {
	own := p.ChangedLimit(c.Name)
	return own != nil && c.isFor(p, own)
}

// isFor reports whether c changes own, an element of p.Limits. Its currency may be one that the limit has
// lost in a reload.
func (c *LimitChange) isFor(p *Policy, own *limiter.Limit) bool {
	return p.ChangedLimit(c.Name) == own && c.Currency == currencyOf(own)
}

// changed returns l, which applies in place of own, with the Changes of o. own is an element of p.Limits.
func (o *Override) changed(l limiter.Limit, p *Policy, own *limiter.Limit) limiter.Limit {
	for i := range o.Changes {
		c := &o.Changes[i]
		if !c.isFor(p, own) {
			continue
		}
		l.Count = min(l.Count+c.Add, highestCount(&l))
		if c.Burst > 0 && l.Algorithm.Properties().Bucket {
			l.Burst = c.Burst
		}
	}
	return l
}

// added returns how much o adds to the count of own, an element of p.Limits.
func (o *Override) added(p *Policy, own *limiter.Limit) (sum int64) {
	for i := range o.Changes {
		if c := &o.Changes[i]; c.isFor(p, own) {
			sum = min(sum+c.Add, limiter.MaxCount)
		}
	}
	return sum
}

// raisedCount returns the count of own, an element of p.Limits, for a request that supplies one.
func (o *Override) raisedCount(supplied int64, p *Policy, own *limiter.Limit) int64 {
	if supplied == defaultCount || len(o.Changes) == 0 {
		return supplied
	}
	return min(supplied+o.added(p, own), highestCount(own))
}

// Raise returns how much of the count of the named limit is due to the [LimitChange] of an override. It
// is 0 if an override has replaced that limit.
func (a *Applied) Raise(limitName string) int64 {
	if a.changing == nil {
		return 0
	}
	p := a.changing.rules.policy()
	own := p.LimitNamed(limitName)
	if own == nil || a.changing.replaces(p, own) {
		return 0
	}
	return a.changing.effect.added(p, own)
}

func highestCount(l *limiter.Limit) int64 {
	if isConcurrency(*l) {
		return limiter.MaxHolders
	}
	return limiter.MaxCount
}

// validateChanges reports the errors in the Changes of o.
func (r *rules) validateChanges(o *Override, report reportFunc) {
	p := r.policy()
	var seen []*limiter.Limit
	for i := range o.Changes {
		c := &o.Changes[i]
		report := report.under(indexed("changes", i))
		own := p.ChangedLimit(c.Name)
		if own == nil {
			reportUnknownLimit(p, c.Name, report)
			continue
		}
		switch highest := highestCount(own); {
		case slices.Contains(seen, own) || p.isReplaced(own, o.Limits):
			report("name", "%q is listed twice", p.limitName(own))
		case c.Currency != currencyOf(own):
			report("currency", "must be %q, as in the limit that it changes, got %q", currencyOf(own), clip(c.Currency))
		case c.Add == 0 && c.Burst == 0:
			report("", "changes nothing: add to the count, or give a burst")
		case c.Add < 0 || c.Add > highest:
			report("add", "must add more than 0 and at most %s", formatCount(own, highest))
		case c.Burst < 0 || c.Burst > highest:
			report("burst", "must be more than 0 and at most %s", formatCount(own, highest))
		case c.Burst > 0 && !r.mayHaveBurst(own):
			report("burst", "only token_bucket and leaky_bucket have a burst, and this limit is a %v: raise its count instead", own.Algorithm)
		}
		seen = append(seen, own)
	}
}

func reportUnknownLimit(p *Policy, name string, report reportFunc) {
	names := make([]string, len(p.Limits))
	for i := range names {
		names[i] = p.limitName(&p.Limits[i])
	}
	if name == "" {
		report("name", "is required: which of the policy's limits it changes (%s)", strings.Join(names, ", "))
		return
	}
	report("name", "must name one of the policy's limits (%s), got %q%s", strings.Join(names, ", "), clip(name), didYouMean(name, names))
}

// mayHaveBurst reports whether own, one of the policy's limits, is a bucket there, in a tier or in a
// configured override.
func (r *rules) mayHaveBurst(own *limiter.Limit) bool {
	p := r.policy()
	isBucket := func(l limiter.Limit) bool {
		return l.Algorithm.Properties().Bucket && p.LimitNamed(l.Name) == own
	}
	return isBucket(*own) ||
		slices.ContainsFunc(p.Tiers.Sets, func(tier TierSet) bool { return slices.ContainsFunc(tier.Limits, isBucket) }) ||
		slices.ContainsFunc(p.Overrides, func(o Override) bool { return slices.ContainsFunc(o.Limits, isBucket) })
}

// IsChange reports whether s is the written form of a [LimitChange]: its rate is a raise such as "+500", or
// it has a burst and no rate.
func (s *LimitSpec) IsChange() bool {
	hasOnlyBurst := s.has("burst") && !s.has("rate") && !s.has("count") && !s.has("period")
	return hasOnlyBurst || strings.HasPrefix(strings.TrimSpace(s.Rate), "+")
}

// Change returns the change that s describes; see [LimitSpec.IsChange]. If s has no unit, its numbers are in
// that of own, which may be nil. The error joins an [*InputError] for each invalid field.
func (s *LimitSpec) Change(own *limiter.Limit) (LimitChange, error) {
	r := specParser{spec: s}
	r.limit.Unit, r.limit.UnitName = ParseUnit(s.Unit)
	if own != nil && s.Unit == "" {
		r.limit.Unit = own.Unit
		r.limit.UnitName = own.UnitName
	}
	c := LimitChange{Name: s.Name, Currency: currencyOf(&r.limit)}

	switch amount := strings.TrimPrefix(strings.TrimSpace(s.Rate), "+"); {
	case s.Rate == "":
	case amount == "" || strings.Contains(amount, "/"):
		r.report("rate", "a raise is an amount without a period, such as +500, got %q", clip(s.Rate))
	default:
		c.Add, _ = r.parseCount("rate", nil, amount)
		if c.Add == 0 && !r.invalid["rate"] {
			r.report("rate", "a raise must be more than 0")
		}
	}

	var hasBurst bool
	c.Burst, hasBurst = r.parseCount("burst", s.Burst, s.text.burst)
	if hasBurst && c.Burst == 0 && !r.invalid["burst"] {
		r.report("burst", "must be more than 0, unless the limit has a whole rate")
	}

	for _, setting := range specSettings {
		if s.has(setting) && !slices.Contains([]string{"name", "rate", "burst", "unit"}, setting) {
			r.report(setting, "can only be set together with a whole rate, such as 500/month")
		}
	}
	return c, joinErrors(r.errs)
}

// Spec returns c as it is written. It has a unit only for money.
func (c *LimitChange) Spec() LimitSpec {
	var l limiter.Limit
	if c.Currency != "" {
		l.Unit = limiter.Money
	}
	s := LimitSpec{Name: c.Name, Unit: c.Currency}
	if c.Add != 0 {
		s.Rate = "+" + formatCount(&l, c.Add)
	}
	if c.Burst != 0 {
		s.Burst, s.text.burst = writtenCount(&l, c.Burst)
	}
	return s
}

// Covers reports whether o, as a layer, leaves nothing of an earlier layer to be seen, and is of the same kind.
// A raise covers no other, because they add up.
func (o *Override) Covers(earlier *Override, policyName string) bool {
	if o.Blocked != earlier.Blocked || o.Unlimited != earlier.Unlimited {
		return false
	}
	isSame := func(a, b string) bool { return cmp.Or(a, policyName) == cmp.Or(b, policyName) }
	replaces := func(name string) bool {
		return slices.ContainsFunc(o.Limits, func(l limiter.Limit) bool { return isSame(l.Name, name) })
	}
	for i := range earlier.Limits {
		if !replaces(earlier.Limits[i].Name) {
			return false
		}
	}
	for _, c := range earlier.Changes {
		setsBurst := slices.ContainsFunc(o.Changes, func(own LimitChange) bool { return own.Burst > 0 && isSame(own.Name, c.Name) })
		if !replaces(c.Name) && (c.Add > 0 || !setsBurst) {
			return false
		}
	}
	return true
}
