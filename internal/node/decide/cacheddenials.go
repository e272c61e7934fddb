package decide

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A client answers a key that is far over its limit from a cached denial. The node says for how long
// it may, and later counts those answers as if it had given them.

// minCacheFor is the shortest time for which a client caches a denial. In less, the calls
// that it saves would seldom make up for its report.
const minCacheFor = 100 * time.Millisecond

// cacheFor returns the [policy.Decision.CacheFor] of the denial d.
func (e *Engine) cacheFor(c *check, r *policy.Request, d *policy.Decision) time.Duration {
	// The denial of nested middleware refunds what the enclosing one has charged.
	isNested := policy.ChargeRecordOf(r.Attributes).IsNested()
	if e.options.NoDeniedCache || isNested || r.Peek || r.Receipt || c.waiting != doesNotWait || !d.Source.ByOwner() {
		return 0
	}

	life := hotkey.MaxDenialTTL
	for _, p := range c.counted {
		for i := range p.results {
			if !hotkey.IsStable(&p.call.Charges[i], &p.results[i]) {
				return 0
			}
		}
		if p.results[0].Source == limiter.SourceDeniedCache {
			// The client gets only the rest of this node's time, so that the two caches do not add up.
			life = min(life, e.options.Router.DeniedFor(p.call.Subject))
		}
	}
	if d.RetryAfter != limiter.Never {
		life = min(life, d.RetryAfter)
	}
	if life < minCacheFor {
		return 0
	}
	return life
}

// observeCachedDenials reports the denials that a client has answered for r. d is the decision of a peek
// for r, which tells whether the key is blocked, paused or in a cooldown. It becomes the cached denial.
func (e *Engine) observeCachedDenials(c *check, r *policy.Request, d *policy.Decision) {
	found := false
	for i := range c.parts {
		if c.parts[i].restoreDenial(c.decisionOf(i, d), r.CachedDenials.DeniedBy) {
			found = true
		}
	}
	d.Allowed = false
	d.Source = limiter.SourceDeniedCache
	if !found {
		return // the policy that has denied no longer applies to the request
	}

	c.unsampled = true // the usage gauges have seen the original denial
	for range r.CachedDenials.Count {
		e.observe(c, r, d)
	}
}

// restoreDenial makes the named limits of p's decision d deny, and the others admit, unless they are in
// shadow mode. It reports whether p has any of the named limits.
func (p *part) restoreDenial(d *policy.Decision, deniedBy []string) (found bool) {
	if len(d.Limits) == 0 { // the key may have become unlimited since the denial
		plan := p.applied.Plan
		admitted := slices.Repeat([]limiter.Result{{Allowed: true}}, len(plan.Policy().Limits))
		plan.DecideInto(d, p.applied.Cost, admitted)
	}
	for i := range d.Limits {
		l := &d.Limits[i]
		if l.Shadow {
			continue
		}
		l.Allowed = !slices.Contains(deniedBy, l.Name)
		if !l.Allowed {
			l.Source = limiter.SourceDeniedCache
			found = true
		}
	}
	d.Allowed = !found
	d.Source = limiter.SourceDeniedCache
	d.Cause = 0
	return found
}
