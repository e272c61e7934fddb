package policy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// CountFrom lets a request supply the count of a limit, so that each customer's plan can
// stay in the application's database. The limit's own count, or that of the request's
// tier, is the default. An override of the limit wins. A change of count keeps the usage.
type CountFrom struct {
	// Limit names one of the policy's limits. It may be empty if that has no name.
	Limit string
	// From is attr:NAME or jwt:CLAIM, or several with "|" between them, of which the first
	// that a request has is taken. The claims of an unverified token are ignored.
	From string
	// Max caps the count that a request supplies. Required.
	Max int64
}

// SplitCounts separates a policy's limits as written into those for [LimitSpec.Limit] and
// the policy's Counts.
func SplitCounts(written []LimitSpec) (limits []LimitSpec, counts []CountFrom) {
	limits = slices.Clone(written)
	for i := range limits {
		l := &limits[i]
		if l.CountFrom == "" && l.MaxCount == nil {
			continue
		}
		c := CountFrom{Limit: l.Name, From: l.CountFrom}
		if l.MaxCount != nil {
			c.Max = *l.MaxCount
		}
		counts, l.CountFrom, l.MaxCount = append(counts, c), "", nil
	}
	return limits, counts
}

// countSource is a compiled CountFrom.
type countSource struct {
	limit int // index into the limits of every plan
	from  keyEntry
	max   int64
}

// compileCounts compiles p.Counts. The tiers must be compiled first. Errors use the field
// names of the configuration file.
func (r *rules) compileCounts(p *Policy, report reportFunc) {
	for i, c := range p.Counts {
		own := p.LimitNamed(c.Limit)
		if len(p.Limits) == 1 && c.Limit == "" {
			own = &p.Limits[0]
		}
		if own == nil {
			report(indexed("counts", i)+".limit", "must name one of the policy's limits, got %q", clip(c.Limit))
			continue
		}
		s := countSource{limit: slices.IndexFunc(p.Limits, func(l limiter.Limit) bool { return l.Name == own.Name }), max: c.Max}
		report := report.under(indexed("limits", s.limit))
		if slices.ContainsFunc(r.counts, func(other countSource) bool { return other.limit == s.limit }) {
			report("count_from", "is given twice")
		}
		s.from = parseCountFrom(c.From, report)
		r.checkMaxCount(&s, own, report)
		r.counts = append(r.counts, s)
	}
}

// parseCountFrom parses CountFrom.From.
func parseCountFrom(written string, report reportFunc) (from keyEntry) {
	if written == "" {
		report("count_from", "is required with max_count: attr:NAME or jwt:CLAIM")
		return nil
	}
	for alternative := range strings.SplitSeq(written, "|") {
		switch s, err := parseSource(strings.TrimSpace(alternative), nil); {
		case s.kind != KeyAttr && s.kind != KeyJWT:
			report("count_from", "must be attr:NAME or jwt:CLAIM, so that clients cannot choose their own limit, got %q", clip(strings.TrimSpace(alternative)))
		case err != nil:
			report("count_from", "%v", err)
		default:
			from = append(from, s)
		}
	}
	return from
}

// checkMaxCount checks that s.max is at least the default count, and valid in every tier.
func (r *rules) checkMaxCount(s *countSource, own *limiter.Limit, report reportFunc) {
	switch {
	case s.max <= 0:
		report("max_count", "is required with count_from: the highest count that a request may bring, at least 1")
		return
	case s.max < own.Count:
		report("max_count", "must be at least the default count of %d, got %d", own.Count, s.max)
		return
	}
	for _, plan := range r.plans {
		largest := plan.policy.Limits[s.limit]
		if largest.Validate() != nil {
			continue // reported with the limit
		}
		largest.Count = s.max
		if errs := splitErrors(largest.Validate()); len(errs) > 0 {
			report("max_count", "is too high for this limit: %v", errs[0])
			return
		}
	}
}

// withCounts returns plan with the counts that v supplies, except for overridden limits.
func (r *rules) withCounts(plan *Plan, v *view, overridden []limiter.Limit) (*Plan, error) {
	shared, p := plan, plan.policy
	for i := range r.counts {
		s := &r.counts[i]
		count, given, err := s.forRequest(v)
		if err != nil && !p.Shadow {
			return nil, err
		}
		own := &p.Limits[s.limit]
		if !given || count == own.Count || slices.ContainsFunc(overridden, func(l limiter.Limit) bool { return p.LimitNamed(l.Name) == own }) {
			continue
		}
		if plan == shared {
			plan = shared.clone()
		}
		l := &plan.policy.Limits[s.limit]
		*l = withCount(*l, count)
	}
	return plan, nil
}

// clone returns a copy of p whose limits may be changed.
func (p *Plan) clone() *Plan {
	c := &struct {
		Plan
		own Policy
	}{*p, *p.policy}
	c.own.Limits = slices.Clone(c.own.Limits)
	c.policy, c.charge = &c.own, slices.Clone(p.charge)
	for i := range c.charge {
		c.charge[i].Limit = &c.own.Limits[i]
	}
	return &c.Plan
}

// forRequest returns the count that v supplies. An invalid attribute is the caller's
// error. An invalid claim is ignored, because the client cannot correct it.
func (s *countSource) forRequest(v *view) (count int64, given bool, err error) {
	for i := range s.from {
		from, written := &s.from[i], ""
		if from.kind == KeyAttr {
			written = v.Attr(from.name)
		} else if value, verified, _ := v.claim(from.name); verified {
			written = value
		}
		if written == "" {
			continue
		}
		switch count, err := ParseSize(written); {
		case err == nil:
			return min(count, s.max), true, nil
		case written[0] != '0' && strings.Trim(written, "0123456789") == "": // beyond every limit
			return s.max, true, nil
		case from.kind == KeyAttr:
			return 0, false, &InputError{Field: "attributes." + from.name, Detail: fmt.Sprintf("is the count of a limit and %v", err)}
		}
	}
	return 0, false, nil
}
