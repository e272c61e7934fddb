package httpapi

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// An override that gives a durable or billed limit another algorithm or period starts its usage from zero.
// That changes a bill as a reset does, so it needs the same role. A block or an exemption leaves the usage as it is.

// permitBilling reports whether the caller may do to the usage in a policy what o does. If not, it has answered.
func (a *API) permitBilling(w http.ResponseWriter, r *http.Request, policyName string, o *overrideRequest) bool {
	if a.refusal(r, access.Manage) == nil || policy.IsInline(policyName) { // an inline limit is never durable
		return true
	}
	name, err := o.divertedLimit(a.policiesFor(policyName).Set, policyName)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return false
	}
	if name != "" {
		response.WriteProblem(w, response.NewProblem(http.StatusForbidden, fmt.Sprintf(
			"this needs an admin token, because the override would count the durable or billed usage of limit %q anew: "+
				"keep its algorithm and its periods, or raise it, as in %s=+100", name, name)))
	}
	return name == ""
}

// divertedLimit returns the name of a durable or billed limit whose counter o would leave in any tier, or "".
func (o *overrideRequest) divertedLimit(set *policy.Set, policyName string) (string, error) {
	p, err := set.Policy(policyName)
	if err != nil || o.Blocked || o.Unlimited {
		return "", err
	}
	var base *policy.CompiledOverride
	if len(o.base.Limits) > 0 {
		base, _ = set.CompileOverride(policyName, &o.base) // the policy exists
	}
	wanted := o.Override
	wanted.Layer = o.IsLayer(o.expiresIn)
	next, _ := set.CompileOverride(policyName, &wanted)
	if wanted.Layer {
		next = next.Until(time.Time{}, func(netip.Addr) *policy.CompiledOverride { return base })
	}

	for _, tier := range append([]string{""}, p.TierNames()...) {
		before, errBefore := limitsUnder(set, policyName, tier, base)
		after, errAfter := limitsUnder(set, policyName, tier, next)
		if err := cmp.Or(errBefore, errAfter); err != nil {
			return "", err
		}
		for _, l := range before {
			goesOn := slices.ContainsFunc(after, func(other limiter.Limit) bool { return countsAlike(&l, &other) })
			if (l.Durable || l.Billed()) && !goesOn {
				return cmp.Or(l.Name, p.Name), nil
			}
		}
	}
	return "", nil
}

// limitsUnder returns the limits of a key in a tier if its only override is o, which may be nil.
func limitsUnder(set *policy.Set, policyName, tier string, o *policy.CompiledOverride) ([]limiter.Limit, error) {
	const anyKey = "\x00" // no configured override is for it
	options := policy.MatchOptions{Lookup: true, Override: func(string, string) *policy.CompiledOverride { return o }}
	applied, err := set.Apply(nil, &policy.Request{Policy: policyName, Key: anyKey, Tier: tier}, options)
	if err != nil {
		return nil, err
	}
	return applied[0].Plan.Policy().Limits, nil
}

// countsAlike reports whether a and b have the same counter, whose periods begin at the same times.
func countsAlike(a, b *limiter.Limit) bool {
	samePeriods := a.Align == b.Align && max(a.Anchor, 1) == max(b.Anchor, 1) && a.StartsAt == b.StartsAt && a.Zone.String() == b.Zone.String()
	return a.Tag() == b.Tag() && a.Durable == b.Durable && samePeriods
}
