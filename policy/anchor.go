package policy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// AnchorFrom lets a request supply the day on which a limit's calendar month or week starts, such
// as a customer's billing day. The limit's own anchor is the default. It also applies to tiers, and
// to overrides that set no other anchor. A window that is open keeps its end and its usage.
type AnchorFrom struct {
	// Limit names one of the policy's limits. It may be empty if that has no name.
	Limit string
	// From has the form of [CountFrom.From]. The value is 1 to 31 for a month. For a week it is a
	// weekday's name, or 1 (Monday) to 7.
	From string
}

// SplitAnchors is like [SplitCounts], for the policy's Anchors.
func SplitAnchors(written []LimitSpec) (limits []LimitSpec, anchors []AnchorFrom) {
	limits = slices.Clone(written)
	for i := range limits {
		if l := &limits[i]; l.AnchorFrom != "" {
			anchors, l.AnchorFrom = append(anchors, AnchorFrom{Limit: l.Name, From: l.AnchorFrom}), ""
		}
	}
	return limits, anchors
}

var weekdays = []string{"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"}

// parseWeekday returns 1 (Monday) to 7 for a weekday's name or its first three letters, or else 0.
func parseWeekday(written string) int {
	written = keyword(written)
	return 1 + slices.IndexFunc(weekdays, func(name string) bool { return written == name || written == name[:3] })
}

// anchorSource is a compiled AnchorFrom.
type anchorSource struct {
	own  *limiter.Limit // the policy's own limit, named
	from keyEntry
}

// compileAnchors compiles p.Anchors. Errors use the field names of the configuration file.
func (r *rules) compileAnchors(p *Policy, report reportFunc) {
	for i, a := range p.Anchors {
		at := p.limitIndex(a.Limit)
		if at < 0 {
			report(indexed("anchors", i)+".limit", "must name one of the policy's limits, got %q", clip(a.Limit))
			continue
		}
		own, report := &r.policy().Limits[at], report.under(indexed("limits", at))
		switch {
		case own.Calendar != limiter.Month && own.Calendar != limiter.Week:
			report("anchor_from", "needs a fixed_window or quota of a calendar month or week, such as 1000/month")
		case slices.ContainsFunc(r.anchors, func(other anchorSource) bool { return other.own == own }):
			report("anchor_from", "is given twice")
		}
		r.anchors = append(r.anchors, anchorSource{own, parseTrustedSources(a.From, "anchor_from", report)})
	}
}

// withAnchors returns plan with the anchors that v supplies.
func (r *rules) withAnchors(plan *Plan, v *view, overridden []limiter.Limit) (*Plan, error) {
	shared := plan
	for _, s := range r.anchors {
		anchor, err := s.forRequest(v)
		if err != nil && !plan.policy.Shadow {
			return nil, err
		}
		l := plan.policy.LimitNamed(s.own.Name) // a layer on an unlimited key may lack it
		if anchor == 0 || l == nil || l.Calendar != s.own.Calendar || anchor == max(l.Anchor, 1) {
			continue
		}
		if l.Anchor != 0 && l.Anchor != s.own.Anchor && r.policy().isReplaced(s.own, overridden) {
			continue
		}
		if plan == shared {
			plan = shared.clone()
		}
		plan.policy.LimitNamed(s.own.Name).Anchor = anchor
	}
	return plan, nil
}

// forRequest returns the anchor that v supplies, or 0. As for a count, an invalid attribute is an
// error and an invalid claim is ignored.
func (s *anchorSource) forRequest(v *view) (int, error) {
	last, valid := int64(31), "a day of the month from 1 to 31"
	if s.own.Calendar == limiter.Week {
		last, valid = 7, "a weekday's name, or 1 (Monday) to 7"
	}
	for i := range s.from {
		written := v.trustedValue(&s.from[i])
		if written == "" {
			continue
		}
		if s.own.Calendar == limiter.Week && parseWeekday(written) != 0 {
			return parseWeekday(written), nil
		}
		if n, _ := ParseSize(strings.TrimLeft(written, " 0")); n >= 1 && n <= last {
			return int(n), nil
		}
		if s.from[i].kind == KeyAttr {
			return 0, &InputError{Field: "attributes." + s.from[i].name, Detail: fmt.Sprintf(
				"is the first day of a limit's period and must be %s, got %q", valid, clip(written))}
		}
	}
	return 0, nil
}
