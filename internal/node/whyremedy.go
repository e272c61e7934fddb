package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/web/policyset"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The values of policy.Remedy.Action.
const (
	actionReset  = "reset"
	actionRaise  = "raise"
	actionExempt = "exempt"
)

// remediesOf returns policy.KeyStatus.Remedies. s has counters.
func (n *Node) remediesOf(ctx context.Context, k *policyKey, s *policy.KeyStatus) []policy.Remedy {
	p, _ := k.set.Policy(s.Policy) // keyIn has found it
	if p.Shadow {
		return nil
	}

	c := s.Counters
	e := evidence{policy: p, history: s.Denials, now: time.Now()}
	isOwnBlock := func(o policy.RuntimeOverride) bool { return o.Override.Blocked && o.Network == "" }
	if i := slices.IndexFunc(s.Overrides, isOwnBlock); i >= 0 && !c.Decision.Allowed {
		// A block hides the counters, which may deny the key too.
		options := n.index.MatchOptionsWithout(s.Policy, k.fingerprints(), s.Overrides[i].Override.Layer)
		beneath, err := n.engine.PeekWith(ctx, k.set, &k.target, options)
		if err != nil {
			return nil
		}
		c = &beneath
		e.blocked = true
	}
	if slices.ContainsFunc(c.Decision.Limits, isBlocked) { // by the configuration, or with its network
		return []policy.Remedy{{Action: actionExempt}}
	}
	return remediesFor(p, c, e.obstacles(c))
}

// isBlocked reports whether l has no units left although none are in use, as only a block causes.
func isBlocked(l policy.LimitResult) bool {
	return !l.Allowed && l.Source.Whole() && l.Capacity > 0 && l.Remaining == 0 && l.ResetAfter == 0
}

// remediesFor returns what to change so that none of the limits in denying denies.
func remediesFor(p *policy.Policy, c *policy.Counters, denying []obstacle) (remedies []policy.Remedy) {
	exempt := []policy.Remedy{{Action: actionExempt}}
	add := func(r policy.Remedy) {
		isSame := func(other policy.Remedy) bool { return other.Action == r.Action && other.Limit == r.Limit }
		if !slices.ContainsFunc(remedies, isSame) {
			remedies = append(remedies, r)
		}
	}

	var paused bool
	var endsPause []policy.Remedy // any reset does
	for i := range denying {
		l := &denying[i]
		limit := l.limit
		name := cmp.Or(limit.Name, p.Name)
		reset := policy.Remedy{Action: actionReset, Limit: name}
		if len(p.Limits) == 1 && !hasKeptUsage(p, c) {
			reset.Limit = "" // a reset of the whole key does the same, and is the simpler command
		}

		resettable := !decide.KeepsUsage(limit)
		tooSmall := l.Capacity == 0 || (l.RetryAfter == limiter.Never && !l.Lifetime)
		switch {
		case l.Paused():
			paused = true
			if resettable {
				endsPause = []policy.Remedy{reset}
			}
		case resettable && !tooSmall:
			add(reset)
		case l.Cooling && !resettable, limit.Algorithm == limiter.Concurrency:
			return exempt // a higher count does not end a ban
		default:
			add(policy.Remedy{Action: actionRaise, Limit: name, Rate: raisedRate(l, c.Decision.Cost)})
			if l.Cooling {
				add(reset)
			}
		}
	}

	resets := slices.ContainsFunc(remedies, func(r policy.Remedy) bool { return r.Action == actionReset })
	switch {
	case !paused, resets:
		return remedies
	case endsPause == nil:
		return exempt // only a reset ends the pause, and that would delete usage that must be kept
	default:
		return append(remedies, endsPause...)
	}
}

// hasKeptUsage reports whether a reset of the whole key might delete durable or billed usage.
func hasKeptUsage(p *policy.Policy, c *policy.Counters) bool {
	limits := policyset.AllLimits(p)
	for i := range c.Decision.Limits {
		inForce, _ := c.Decision.Limits[i].Definition()
		limits = append(limits, inForce)
	}
	return slices.ContainsFunc(limits, decide.KeepsUsage)
}

// raisedRate returns a rate that leaves the key a tenth of its limit, and at least one request of the given cost.
func raisedRate(l *obstacle, cost int64) string {
	limit := l.limit
	used, _ := l.Used()
	spent := max(used+l.Excess, limit.Count)
	room := max(limit.Count/10, cost, 1)
	limit.Count = min(max(spent+room, l.highest), limiter.MaxCount)
	spec := policy.SpecOf(&limit)
	return spec.Get("count") + "/" + spec.Period
}
