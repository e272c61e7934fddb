package node

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/node/denials"
	"github.com/murmurate/murmurate/policy"
)

// A node of release 0.6 records which limit has denied a call, but not what the call cost. This file is for
// such denials, during a rolling upgrade.

// lacksCost reports whether a limit has caused the latest series of history, and recorded is no call of that series.
func lacksCost(history []policy.DenialSeries, recorded *denials.Call) bool {
	if len(history) == 0 || history[0].Reason != denials.Limit.String() {
		return false
	}
	return recorded == nil || recorded.At < history[0].First.UnixNano()
}

// doubtUnknownCost returns the limit that may still deny the last denied call, with the highest cost that fits
// it. If c says that a call would pass, it withdraws that verdict.
func (e *evidence) doubtUnknownCost(c *policy.Counters) (found []obstacle) {
	forms := c.InUse
	if len(forms) == 0 {
		for _, l := range c.Decision.Limits {
			forms = append(forms, policy.ConditionalResult{LimitResult: l})
		}
	}
	latest := evidence{policy: e.policy, history: e.history[:1], now: e.now}
	for i := range forms {
		o := e.newObstacle(&forms[i].LimitResult)
		if o.Soft || !latest.mayStillDeny(&o) {
			continue
		}
		used, _ := o.Used()
		o.cost = cost{units: o.Capacity}
		switch {
		case forms[i].CountFrom != "": // the capacity is only the highest possible one
			o.limit.Count = used
			o.cost.units = used
		case used > 0 || !o.Allowed:
		case decide.KeepsUsage(o.limit) && len(c.DependsOn) == 0:
			o.cost.overMax = true // an unused limit has denied it, so the call is larger than the limit by any amount
		default:
			continue // more likely, the limit was reset
		}
		found = append(found, o)
	}
	if len(found) == 0 {
		return nil
	}

	// The key may have any of these forms, and the highest leaves room in all.
	highest := slices.MaxFunc(found, func(a, b obstacle) int { return cmp.Compare(a.limit.Count, b.limit.Count) })
	if len(c.DependsOn) == 0 && !c.Decision.Denied() {
		c.DependsOn = []string{"cost"}
		c.InUse = slices.DeleteFunc(forms, func(l policy.ConditionalResult) bool { return l.ResetAfter == 0 })
	}
	return []obstacle{highest}
}

// mayStillDeny reports whether o's limit has denied the key lately, and cannot have regained all that it has left since.
func (e *evidence) mayStillDeny(o *obstacle) bool {
	if !e.deniedLately(o) {
		return false
	}
	if o.Algorithm.Windowed() || !o.Allowed {
		return true
	}
	return o.limit.RefillTime(o.Remaining) > e.now.Sub(e.history[0].Last)
}
