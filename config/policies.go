package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// PolicySet compiles the policies of c. The error is a [*Faults], and is nil for a Config
// from [Load].
func (c *Config) PolicySet() (*policy.Set, error) {
	set, faults := c.policies(origins(&document{}, nil))
	if len(faults) > 0 {
		list := make([]Fault, len(faults))
		for i, f := range faults {
			list[i] = Fault{Path: f.Field, Detail: f.Detail}
		}
		return nil, &Faults{List: list}
	}
	return set, nil
}

// policies builds and validates the policies. It omits errors that result from values
// that could not be decoded.
func (c *Config) policies(o *origin) (*policy.Set, []*policy.InputError) {
	var faults []*policy.InputError
	zones := make(map[string]*time.Location)
	built := make([]policy.Policy, len(c.Policies))
	for i := range c.Policies {
		b := builder{path: fmt.Sprintf("policies[%d]", i), origin: o, zones: zones, allowsDurable: c.Node.DataDir != "" || c.Cluster.Role == string(cluster.RoleClient)}
		built[i] = b.build(&c.Policies[i])
		faults = append(faults, b.faults...)
		if len(faults) > maxFaults {
			return nil, faults
		}
	}
	set, err := policy.NewSet(built...)
	faults = append(faults, policy.InputErrors(err)...)
	return set, slices.DeleteFunc(faults, func(f *policy.InputError) bool { return o.causedByEarlierError(f.Field) })
}

// Warnings returns the settings that are valid but probably mistakes, with their
// locations. Only a Config from [Load] has any.
func (c *Config) Warnings() []Fault { return c.warnings }

// policyWarnings returns the warnings of the policies in set.
func (c *Config) policyWarnings(set *policy.Set) []problem {
	bits := policy.AddressBits{IPv4: c.HTTP.IPv4Prefix, IPv6: c.HTTP.IPv6Prefix}
	var warnings []problem
	for i := range c.Policies {
		p := &set.Policies()[i]
		for _, w := range slices.Concat(p.Warnings(bits), alignWarnings(&c.Policies[i], p)) {
			warnings = append(warnings, problem{path: fmt.Sprintf("policies[%d].%s", i, w.Field), detail: w.Detail})
		}
	}
	return warnings
}

// builder converts one Policy to a policy.Policy.
type builder struct {
	path          string
	origin        *origin
	allowsDurable bool // the node has a data directory, or owns no counters
	faults        []*policy.InputError
	zones         map[string]*time.Location // those loaded so far

	reportedDurable bool // the policy's own durable setting has an error
	hasOwnStandIn   bool // one of the policy's own limits is invalid
}

func (b *builder) fault(field, format string, args ...any) {
	b.faults = append(b.faults, &policy.InputError{Field: b.path + "." + field, Detail: fmt.Sprintf(format, args...)})
}

func (b *builder) build(written *Policy) policy.Policy {
	limits, counts := policy.SplitCounts(written.Limits)
	limits, anchors := policy.SplitAnchors(limits)
	p := policy.Policy{
		Counts:   counts,
		Name:     written.Name,
		Match:    written.Match,
		Key:      written.Key,
		Limits:   b.limits("limits", limits, written.Durable, nil),
		Tiers:    policy.Tiers{By: written.Tiers.By},
		Exempt:   written.Exempt,
		Cost:     b.cost(&written.Cost),
		Shadow:   written.Shadow,
		Cooldown: written.Cooldown,
		Deny:     written.Deny,

		RequireKey: written.RequireKey,
		StartOver:  written.StartOver,
		Anchors:    anchors,
		Prices:     b.prices(&written.Prices),
	}
	for i, set := range written.Tiers.Sets {
		limits := b.limits(fmt.Sprintf("tiers.sets[%d].limits", i), set.Limits, written.Durable, &p)
		p.Tiers.Sets = append(p.Tiers.Sets, policy.TierSet{Name: set.Name, Limits: limits, Unlimited: set.Unlimited})
	}
	p.Overrides = slices.Grow(p.Overrides, len(written.Overrides))
	for i := range written.Overrides {
		if len(b.faults) > maxFaults {
			break
		}
		o := &written.Overrides[i]
		limits := b.limits(indexed("overrides", i)+".limits", o.Limits, written.Durable, &p)
		p.Overrides = append(p.Overrides, buildOverride(o, limits, &p))
		// These maps are larger than the rest of an override, and nearly always the same.
		if i > 0 && maps.EqualFunc(p.Overrides[i].Inherited, p.Overrides[i-1].Inherited, slices.Equal) {
			p.Overrides[i].Inherited = p.Overrides[i-1].Inherited
		}
	}
	// These need a durable limit, and the stand-in for an invalid limit is not one.
	if len(b.faults) == 0 {
		p.StoreKeys = written.StoreKeys
		p.KeepUsage = written.KeepUsage
		p.Protect = written.Protect
	}
	if written.Durable != nil && *written.Durable && noneCanBeDurable(&p) {
		b.fault("durable", "none of the policy's limits can be durable: only fixed_window and quota can")
	}
	if mode := written.OnUnreachable; mode != "" {
		var ok bool
		p.OnUnreachable, ok = policy.ParseUnreachable(mode)
		if !ok {
			b.fault("on_unreachable", "%v", choose(mode, failureModes...))
		}
	}
	if mode := written.OnCut; mode != "" {
		var ok bool
		p.OnCut, ok = policy.ParseCut(mode)
		if !ok {
			b.fault("on_cut", "%v", choose(mode, cutModes...))
		}
	}
	if status := written.DenyStatus; status != nil {
		p.DenyStatus = *status
		if *status == 0 { // which would be the default
			b.fault("deny_status", "must be an HTTP status from 400 to 599, got 0")
		}
	}
	return p
}

// buildOverride converts an override of p, whose limits are already converted.
func buildOverride(written *Override, limits []limiter.Limit, p *policy.Policy) policy.Override {
	o := policy.Override{
		Key: written.Key, KeyPrefix: written.KeyPrefix, CIDR: written.CIDR,
		Unlimited: written.Unlimited, Blocked: written.Blocked,
	}
	if len(limits) > 0 {
		o.Limits = limits[:0] // AddLimit puts each one back in its place
	}
	for i, l := range limits {
		// These defaults say where the counts are stored, so they do not depend on the tier.
		spec := written.Limits[i]
		spec.Algorithm = l.Algorithm.String()
		if l.Algorithm.Windowed() {
			spec.Align = policy.SpecOf(&l).Align
		}
		if l.Durable {
			spec.Durable = new(true)
		}
		o.AddLimit(l, &spec)
	}
	if len(p.Tiers.Sets) == 0 {
		o.Inherited = nil // the values from the policy's limits are final
	}
	return o
}

// noneCanBeDurable reports whether no limit of the policy, its tiers or its overrides has
// an algorithm that can be durable. The stand-in for an invalid limit has one that can.
func noneCanBeDurable(p *policy.Policy) bool {
	all := slices.Clone(p.Limits)
	for i := range p.Tiers.Sets {
		all = append(all, p.Tiers.Sets[i].Limits...)
	}
	for i := range p.Overrides {
		all = append(all, p.Overrides[i].Limits...)
	}
	return len(all) > 0 && !slices.ContainsFunc(all, func(l limiter.Limit) bool { return l.Algorithm.Windowed() })
}

// standIn replaces an invalid limit, so that the rest of its policy can still be
// validated. Its count is 0, so no cost is reported as too large for it. It keeps the
// unit, which costs and prices refer to, and has a period that anchor_from accepts.
func standIn(spec *policy.LimitSpec, like *limiter.Limit) limiter.Limit {
	valid := policy.LimitSpec{Name: spec.Name, Algorithm: limiter.FixedWindow.String(), Rate: "0/week", Unit: spec.Unit}
	l, err := valid.LimitLike(like)
	if err != nil {
		valid.Unit = ""
		l, _ = valid.LimitLike(like) // only the unit can be invalid
	}
	return l
}

// inherited returns the settings that a tier or an override of p takes from the named limit, as an
// argument for parseLimit. They are zero if there is none. It leaves out the alignment; see inheritAlignment.
func inherited(p *policy.Policy, name string) limiter.Limit {
	if p == nil || p.LimitNamed(name) == nil {
		return limiter.Limit{}
	}
	like := *p.LimitNamed(name)
	if like.Algorithm.Windowed() {
		like.Align = limiter.AlignEpoch
		like.Period = 0 // an equal period would pass on the alignment
	}
	return like
}

// inheritAlignment gives l, which omits its alignment, that of the limit of p that it replaces, if
// l keeps its counter. A change to or from the calendar would select another counter and so lose
// the stored counts; alignWarnings reports those cases.
func inheritAlignment(l *limiter.Limit, p *policy.Policy) {
	own := p.LimitNamed(l.Name)
	if own != nil && own.Align == limiter.AlignFirst && l.Algorithm.Windowed() && l.Align == limiter.AlignEpoch {
		l.Align = own.Align
	}
}

// limits converts the list of limits at path. A limit without a durable setting is durable if it
// replaces a durable one. Otherwise it takes the policy's setting, if its algorithm allows. If the
// policy has none, only quotas are durable. replaced is the policy whose limits these replace, or
// nil for a policy's own limits.
func (b *builder) limits(path string, specs []policy.LimitSpec, durable *bool, replaced *policy.Policy) []limiter.Limit {
	limits := make([]limiter.Limit, len(specs))
	for i := range specs {
		spec := &specs[i]
		at := indexed(path, i)
		like := inherited(replaced, spec.Name)
		limit, err := b.limit(spec, &like)
		if replaced == nil && err != nil {
			b.hasOwnStandIn = true
		}
		// If the burst could not be decoded, the capacity would be too low and cause more errors.
		switch {
		case err != nil, spec.Burst == nil && len(b.origin.doc.unsound) > 0 && b.origin.unsound(b.path+"."+at+".burst"):
			limit = standIn(spec, &like)
			limit.Durable = false
		case spec.Durable != nil:
		case durable != nil:
			limit.Durable = *durable && limit.Algorithm.Windowed()
		default:
			limit.Durable = limit.Algorithm == limiter.Quota
		}
		if limit.Durable && !b.allowsDurable {
			b.needsDataDir(at, spec.Durable, durable)
		}
		if replaced != nil && spec.Align == "" {
			inheritAlignment(&limit, replaced)
		}
		// This comes after the check above, because the replaced limit has already had that error.
		if like.Durable && spec.Durable == nil {
			limit.Durable = limit.Algorithm.Windowed()
		}
		limit.InMemory = limit.Algorithm == limiter.Quota && !limit.Durable
		limits[i] = limit
		if replaced != nil && spec.Algorithm == "" && b.hasOwnStandIn {
			continue // its errors may only be due to the stand-in's algorithm
		}
		for _, f := range policy.InputErrors(err) {
			b.fault(at+"."+f.Field, "%s", f.Detail)
		}
	}
	return limits
}

// needsDataDir reports a durable limit at the setting that made it durable.
func (b *builder) needsDataDir(at string, ofLimit, ofPolicy *bool) {
	const detail = "needs node.data_dir to store the counter; set it, or write durable: false to let the counter reset on restart"
	switch {
	case ofLimit != nil:
		b.fault(at+".durable", detail)
	case ofPolicy == nil:
		b.fault(at+".algorithm", "a quota "+detail)
	case !b.reportedDurable:
		b.reportedDurable = true
		b.fault("durable", detail)
	}
}

// limit is parseLimit, but it loads each time zone only once. Loading a zone
// reads a file, and the result takes kilobytes.
func (b *builder) limit(spec *policy.LimitSpec, like *limiter.Limit) (limiter.Limit, error) {
	zone := b.zones[spec.Timezone]
	if zone != nil {
		spec = new(*spec)
		spec.Timezone = "UTC" // needs no loading
	}
	limit, err := parseLimit(spec, like)
	if zone != nil {
		limit.Zone = zone
	} else if limit.Zone != nil && spec.Timezone != "" {
		b.zones[spec.Timezone] = limit.Zone
	}
	return limit, err
}

// parseLimit is spec.LimitLike with the rules of a file for an omitted algorithm.
func parseLimit(spec *policy.LimitSpec, like *limiter.Limit) (limiter.Limit, error) {
	if spec.Algorithm != "" {
		return spec.LimitLike(like)
	}
	if like.Algorithm != 0 {
		limit, err := spec.LimitLike(like)
		// The tier 1000/month of a limit of 5/min is probably meant as a quota, so it must say what it is.
		if limit.Period <= 24*time.Hour {
			return limit, err
		}
	}
	spec = new(*spec)
	spec.Unit = cmp.Or(spec.Unit, like.UnitName)
	return spec.Limit()
}

func (b *builder) cost(written *Cost) policy.Cost {
	cost := policy.Cost{ByMethod: written.ByMethod, Attr: written.Attr, Named: written.Named}
	if given := written.Default; given != nil {
		switch {
		case *given < 1:
			b.fault("cost.default", "must be at least 1, got %d", *given)
		case *given > limiter.MaxCount:
			b.fault("cost.default", "must be at most %d, the largest capacity of a limit", int64(limiter.MaxCount))
		default:
			cost.Default = *given
		}
	}
	return cost
}

func (b *builder) prices(written *Prices) policy.Prices {
	prices := policy.Prices{By: written.By, Default: written.Default, Sets: written.Sets}
	if written.Per != nil {
		prices.Per = *written.Per
		if prices.Per == 0 { // which would be the default
			b.fault("prices.per", "must be at least 1, got 0")
		}
	} else if _, named := b.origin.doc.find(b.path + ".prices.per"); named { // the default could multiply every price
		b.fault("prices.per", "is empty: write the number of units that each price is for, such as 1M or 1")
	}
	return prices
}
