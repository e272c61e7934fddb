package policy

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// validateSpills validates the SpillTo of p's own limits.
func (p *Policy) validateSpills(report reportFunc) {
	names := make([]string, len(p.Limits))
	for i := range names {
		names[i] = p.limitName(&p.Limits[i])
	}
	for i := range p.Limits {
		l := &p.Limits[i]
		if l.SpillTo == "" {
			continue
		}
		field := indexed("limits", i) + ".spill_to"
		switch to := p.LimitNamed(l.SpillTo); {
		case !slices.Contains(names, l.SpillTo):
			report(field, "must name another of the policy's limits (%s), got %q%s", listNames(names), clip(l.SpillTo), didYouMean(l.SpillTo, names))
		case p.spillCycle(l) != "":
			report(field, "forms a cycle (%s): remove it from the limit that is used last", p.spillCycle(l))
		case p.spillSource(to) != l:
			report(field, "limit %q spills to %q already, and only one limit can", p.limitName(p.spillSource(to)), l.SpillTo)
		case !canSpill(l):
			report(field, "only a durable quota can spill: set algorithm: quota (and Durable in Go)")
		case !canSpill(to):
			report(field, "limit %q must be a durable quota: set algorithm: quota (and Durable in Go)", l.SpillTo)
		case l.Soft:
			report(field, "a soft limit never runs out, so nothing would spill: make limit %q soft instead", l.SpillTo)
		case p.unitOf(l) != p.unitOf(to):
			report(field, "this limit counts %s, but %q counts %s: give both the same unit", p.unitOf(l), l.SpillTo, p.unitOf(to))
		}
	}
}

// validateSpillReplacement validates l, a limit of a tier or an override, as far as spilling concerns it.
func (p *Policy) validateSpillReplacement(l *limiter.Limit, report reportFunc) {
	switch own := p.LimitNamed(l.Name); {
	case own == nil:
	case l.SpillTo != "" && l.SpillTo != own.SpillTo:
		report("spill_to", "belongs to the policy's own limit, where it applies to tiers and overrides too: remove it here")
	case !isLinked(own, p.Limits, p.Name):
	case !l.Algorithm.Windowed():
		report("algorithm", "must be quota, because spill_to links limit %q with another", p.limitName(own))
	case !isMoney(*own) && p.unitOf(l) != p.unitOf(own):
		report("unit", "must be %s, because spill_to links limit %q with another", p.unitOf(own), p.limitName(own))
	}
}

func canSpill(l *limiter.Limit) bool { return l.Durable && l.Algorithm.Windowed() }

// isLinked reports whether l spills, or whether one of a policy's limits spills to it.
func isLinked(l *limiter.Limit, limits []limiter.Limit, policyName string) bool {
	spillsToIt := func(from limiter.Limit) bool { return from.SpillTo != "" && from.SpillTo == cmp.Or(l.Name, policyName) }
	return l.SpillTo != "" || slices.ContainsFunc(limits, spillsToIt)
}

// spillTarget returns the limit that l spills to, or nil.
func (p *Policy) spillTarget(l *limiter.Limit) *limiter.Limit {
	if l.SpillTo == "" {
		return nil
	}
	return p.LimitNamed(l.SpillTo)
}

// spillSource returns the first limit that spills to l, an element of p.Limits, or nil.
func (p *Policy) spillSource(l *limiter.Limit) *limiter.Limit {
	for i := range p.Limits {
		if from := &p.Limits[i]; p.spillTarget(from) == l {
			return from
		}
	}
	return nil
}

// spillCycle describes the limits that lead from start back to it, or returns "" if none do.
func (p *Policy) spillCycle(start *limiter.Limit) string {
	names := []string{p.limitName(start)}
	for l := p.spillTarget(start); l != nil && len(names) <= len(p.Limits); l = p.spillTarget(l) {
		names = append(names, p.limitName(l))
		if l == start {
			return strings.Join(names, " to ")
		}
	}
	return ""
}

// linkSpills finds the cascades of a new plan. Their limits stay durable, whatever a tier or an override says.
func (p *Plan) linkSpills() {
	limits := p.policy.Limits
	if !slices.ContainsFunc(limits, func(l limiter.Limit) bool { return l.SpillTo != "" }) {
		return
	}
	call := limiter.Call{Charges: p.Charges(nil, 0)}
	for i := range limits {
		l := &limits[i]
		if isLinked(l, limits, p.policy.Name) && l.Algorithm.Windowed() {
			l.Durable = true
			p.durable = true
		}
		if to := p.policy.spillTarget(l); to != nil && to.Counter != "" {
			byCounter := *l
			byCounter.SpillTo = to.Counter
			call.Charges[i].Limit = &byCounter
		}
	}
	p.cascades = call.SpillCascades()
}

// cascadeOf returns the cascade of the limit with the given tag, or nil.
func (p *Plan) cascadeOf(tag uint64) limiter.SpillCascade {
	for _, cascade := range p.cascades {
		if slices.ContainsFunc(cascade, func(i int) bool { return p.charge[i].Tag == tag }) {
			return cascade
		}
	}
	return nil
}

// carriedCascadeWait is carriedWait for a cascade. The wait stands unless one of its limits gains room.
func (a *Applied) carriedCascadeWait(c *CompiledOverride, current time.Duration, cascade limiter.SpillCascade) time.Duration {
	for _, i := range cascade {
		before := &a.Plan.policy.Limits[i]
		after := a.limitUnder(c, before)
		if after == nil || after.Soft || after.Count > before.Count || after.Tag() != before.Tag() {
			return 0
		}
	}
	return current
}

// poolResults lets one limit of each cascade stand for all: the first soft one, or else the first.
func (p *Plan) poolResults(results []LimitResult) {
	for _, cascade := range p.cascades {
		soft := slices.IndexFunc(cascade, func(i int) bool { return results[i].Soft })
		speaker := cascade[max(soft, 0)]
		var spare int64
		for _, i := range cascade {
			r := &results[i]
			if r.Details == nil {
				r.Details = new(LimitDetails)
			}
			if i != speaker {
				r.Details.Pooled = true
				spare += r.Remaining
			}
		}
		results[speaker].Details.Spare = spare
	}
}

// Combined returns the result that a client should go by. For a limit that spills, Limit and Remaining
// include what is left of the limits that it spills to. For those, ok is false.
func (l *LimitResult) Combined() (r limiter.Result, ok bool) {
	r = l.Result
	if l.Details == nil {
		return r, true
	}
	r.Limit += l.Details.Spare
	r.Remaining += l.Details.Spare
	return r, !l.Details.Pooled
}

// closestCombined is [Decision.Closest] for limits that may spill.
func (d *Decision) closestCombined() int {
	closest := -1
	var result limiter.Result
	for i := range d.Limits {
		l := &d.Limits[i]
		r, ok := l.Combined()
		if ok && (closest < 0 || closerOrHarder(&r, &result, l.Soft, d.Limits[closest].Soft)) {
			closest = i
			result = r
		}
	}
	return max(closest, 0)
}
