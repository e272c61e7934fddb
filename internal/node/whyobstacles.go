package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// obstacle is a limit that denies a key, or probably does.
type obstacle struct {
	policy.LimitResult
	limit limiter.Limit
	cost  cost
	// highest is the highest count that the key may have instead. An override must not be lower.
	highest int64
}

// lacksRoom reports whether too little is left of o's limit for the call.
func (o *obstacle) lacksRoom() bool {
	all, speaksForCascade := o.Combined()
	return speaksForCascade && !o.Soft && (o.cost.overMax || all.Remaining < o.cost.units)
}

// evidence is what is known of a key besides its counters. Without a verdict, it shows which limits the key has.
type evidence struct {
	policy  *policy.Policy
	history []policy.DenialSeries
	now     time.Time
	// costs are those of the call that must be admitted.
	costs costs
	// blocked is set if a block has kept the limits from denying the key, so that history says nothing of them.
	blocked bool
}

func (e *evidence) newObstacle(l *policy.LimitResult) obstacle {
	limit, _ := l.Definition() // a peek defines its limits
	return obstacle{LimitResult: *l, limit: limit, cost: e.costs[limit.Name]}
}

// obstacles returns the limits of c that deny the key or, without a verdict, that probably do.
func (e *evidence) obstacles(c *policy.Counters) (found []obstacle) {
	hasVerdict := len(c.DependsOn) == 0
	for i := range c.Decision.Limits {
		l := &c.Decision.Limits[i]
		isCertain := hasVerdict || l.Cooling // a ban or a pause applies in every tier
		if !l.Allowed && isCertain {
			found = append(found, e.newObstacle(l))
		}
	}
	if hasVerdict {
		return found
	}
	found = append(found, e.spentLimits(c)...)
	return append(found, e.closedLimits(c)...)
}

// spentLimits returns the limits of c that the key has used up, in the tiers that it appears to have.
func (e *evidence) spentLimits(c *policy.Counters) (found []obstacle) {
	tiers, denied := e.deniedTiers(c)
	if !denied {
		return nil
	}
	isDeniedTier := func(tier string) bool { return slices.Contains(tiers, tier) }
	mayApply := func(l *policy.ConditionalResult) bool {
		return len(tiers) == 0 || len(l.Tiers) == 0 || slices.ContainsFunc(l.Tiers, isDeniedTier)
	}

	for i := range c.InUse {
		l := &c.InUse[i]
		if l.Allowed || !mayApply(l) {
			continue
		}
		o := e.newObstacle(&l.LimitResult)
		for j := range c.InUse {
			other := &c.InUse[j]
			isConfiguredCount := other.Name == l.Name && other.CountFrom == ""
			if isConfiguredCount && mayApply(other) {
				o.highest = max(o.highest, other.Limit)
			}
		}
		found = append(found, o)
	}
	return found
}

// deniedTiers returns the tiers in which a limit of c appears to deny the key. It is empty if they may be any.
func (e *evidence) deniedTiers(c *policy.Counters) (tiers []string, denied bool) {
	if e.blocked {
		return nil, true
	}
	for i := range c.InUse {
		l := &c.InUse[i]
		if l.Allowed {
			continue
		}
		o := e.newObstacle(&l.LimitResult)
		admitsInAnother := slices.ContainsFunc(c.InUse, func(other policy.ConditionalResult) bool { return other.Name == l.Name && other.Allowed })
		// A key that has used more than a rate allows has another rate. A quota can be overdrawn, though.
		fits := l.Excess == 0 || !admitsInAnother || decide.KeepsUsage(o.limit)
		if fits && e.deniedLately(&o) {
			tiers = append(tiers, l.Tiers...)
			denied = true
		}
	}
	return tiers, denied
}

// closedLimits returns the limits of 0 that have denied the key. They have no usage, so c does not list them.
func (e *evidence) closedLimits(c *policy.Counters) (found []obstacle) {
	limits := slices.Clone(e.policy.Limits)
	for i := range e.policy.Tiers.Sets {
		limits = append(limits, e.policy.Tiers.Sets[i].Limits...)
	}
	for _, limit := range limits {
		o := obstacle{limit: limit, cost: e.costs[cmp.Or(limit.Name, e.policy.Name)]}
		o.Window = limit.Period
		wasAdmitted := slices.ContainsFunc(c.InUse, func(l policy.ConditionalResult) bool {
			return e.newObstacle(&l.LimitResult).limit.Name == limit.Name
		})
		if limit.Count == 0 && !wasAdmitted && e.deniedLately(&o) {
			found = append(found, o)
		}
	}
	return found
}

// deniedLately reports whether o's limit has denied the key within its period, and in its present window.
func (e *evidence) deniedLately(o *obstacle) bool {
	const slack = time.Second // for the clocks of other nodes
	within := o.Window
	if o.Algorithm.Windowed() {
		within -= o.ResetAfter
	}
	unbounded := o.Window == 0 || o.limit.Calendar != 0 // the history is shorter than a month
	return slices.ContainsFunc(e.history, func(d policy.DenialSeries) bool {
		// The denials of a check that brings a single rate have the name of its policy.
		named := d.Limit == cmp.Or(o.limit.Name, e.policy.Name) || d.Limit == e.policy.Name
		return named && (unbounded || e.now.Sub(d.Last) <= within+slack)
	})
}
