package config

import (
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// claims reports the uses of jwt:CLAIM that http.jwt does not support. It
// reads the policies as written, because a policy.Set does not say where a source is.
func (v *validator) claims() {
	for i := range v.Policies {
		p := &v.Policies[i]
		path := indexed("policies", i)
		for j, sources := range p.Key {
			v.requireJWT(indexed(path+".key", j), sources)
		}
		v.requireJWT(path+".tiers.by", p.Tiers.By)
		v.requireJWT(path+".prices.by", p.Prices.By)
		for j := range p.Limits {
			v.requireVerified(indexed(path+".limits", j)+".count_from", p.Limits[j].CountFrom)
			v.requireVerified(indexed(path+".limits", j)+".anchor_from", p.Limits[j].AnchorFrom)
			v.requireVerified(indexed(path+".limits", j)+".cycle_from", p.Limits[j].CycleFrom)
		}
	}
}

// requireVerified is like requireJWT, for sources that a client must not control.
func (v *validator) requireVerified(path, sources string) {
	v.requireJWT(path, sources)
	if hasSource(sources, policy.KeyJWT) && v.HTTP.JWT.Unverified {
		v.report(path, "cannot use jwt:CLAIM with http.jwt.unverified, or clients could choose their own limit: configure keys, or use attr:NAME")
	}
}

// requireJWT reports an error if sources use jwt:CLAIM and http.jwt is not configured.
func (v *validator) requireJWT(path, sources string) {
	if hasSource(sources, policy.KeyJWT) && !v.HTTP.JWT.Enabled() && v.jwtSound() {
		v.report(path, "uses jwt:CLAIM, but http.jwt is not configured: %s", needsJWTKeys)
	}
}

// hasSource reports whether one of the alternatives in sources has the given kind.
func hasSource(sources string, kind policy.KeyKind) bool {
	for source := range strings.SplitSeq(sources, "|") {
		if written, _, named := strings.Cut(policy.BareSource(source), ":"); named && written == string(kind) {
			return true
		}
	}
	return false
}
