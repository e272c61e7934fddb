package policy

import "slices"

// compileCovers compiles p.Cooldown.Covers. The match and the key must be compiled first.
func (r *rules) compileCovers(p *Policy, report reportFunc) {
	if p.Cooldown.Covers == nil {
		return
	}
	r.covers = p.Cooldown.Covers.compile(false, report)
	for _, s := range slices.Concat(r.key...) {
		if s.kind == KeyPath && s.name != "" && s.capture >= 0 && slices.Index(r.covers.path.Names(), s.name) != s.capture {
			report("path", "must capture the same names as match.path, because the key uses %s", clip(s.String()))
		}
	}
}

// applyCovered applies only the cooldown to a request that does not match the policy. ok is false
// if the cooldown does not cover the request, or if its client is not known: an incomplete key is
// shared, so its cooldown would deny innocent clients.
func (r *rules) applyCovered(v *view, o *MatchOptions) (a Applied, ok bool) {
	if r.covers.mismatch(v) != "" || r.findExemption(v) >= 0 {
		return a, false
	}
	key, former, err := r.keyOf(v, o)
	if err != nil || v.missing != 0 {
		return a, false
	}
	a = Applied{Key: key, FormerKey: former, CooldownOnly: true}
	var tier int
	tier, a.Tier, _, _ = r.tierOf(v)
	r.useTier(&a, tier)
	overridden := r.applyOverrides(&a, tier, o, r.overrideAddress(v, o))
	if a.Blocked || a.Unlimited {
		return Applied{}, false
	}
	if plan, err := r.withSupplied(a.Plan, v, overridden); err == nil {
		a.Plan = plan
	}
	return a, true
}

// coversWarnings warns of conditions in Cooldown.Covers that reach no further requests.
func (r *rules) coversWarnings() []Warning {
	switch {
	case r.covers == nil:
	case r.match.covers(r.covers):
		return []Warning{{"cooldown.covers", "adds nothing, because the policy's match already has these requests: widen it, or remove it"}}
	case !r.match.path.MatchesAll() && slices.Contains(r.policy().Key, string(KeyPath)):
		return []Warning{{"cooldown.covers", "cannot reach other paths, because the path is a part of the key: remove path from key"}}
	}
	return nil
}
