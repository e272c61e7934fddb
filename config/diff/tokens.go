package diff

import (
	"cmp"
	"maps"
	"slices"
)

const (
	jwtPrefix   = "http.jwt."
	issuerPath  = jwtPrefix + "issuer"
	issuersPath = jwtPrefix + "issuers"
	jwksURLPath = jwtPrefix + "jwks_url"
)

// Issuer is an entry of http.jwt.issuers, with the [Hash] of each text.
type Issuer struct {
	Name      string `json:"name"`
	Secret    string `json:"secret,omitempty"`
	PublicKey string `json:"public_key,omitempty"`
	JWKSFile  string `json:"jwks_file,omitempty"`
	JWKSURL   string `json:"jwks_url,omitempty"`
	Audience  string `json:"audience,omitempty"`
	// Qualifies is set if jwt:sub is ISSUER#SUB.
	Qualifies bool `json:"qualifies,omitempty"`
}

// issuers holds the issuers whose tokens a node accepts, by name. If it has anyIssuer, it has no other.
type issuers map[string]Issuer

// anyIssuer is the name of the issuer in http.jwt if http.jwt.issuer is not set.
const anyIssuer = ""

// issuersIn puts the issuer that http.jwt itself describes together with those in its list, so that
// moving one there is no change.
func issuersIn(settings []Setting) issuers {
	value := func(name string) string { return find(settings, jwtPrefix+name).Value }
	main := Issuer{
		Name: value("issuer"), Secret: value("secret"), PublicKey: value("public_key"),
		JWKSFile: value("jwks_file"), JWKSURL: value("jwks_url"), Audience: value("audience"),
	}
	all := make(issuers)
	for _, listed := range find(settings, issuersPath).Issuers {
		listed.Audience = cmp.Or(listed.Audience, main.Audience)
		all[listed.Name] = listed
	}
	if main.Name != anyIssuer || len(all) == 0 {
		all[main.Name] = main
	}
	return all
}

// accepting returns the issuer that verifies tokens with the given iss.
func (all issuers) accepting(name string) (_ Issuer, found bool) {
	if issuer, acceptsAny := all[anyIssuer]; acceptsAny {
		return issuer, true
	}
	issuer, found := all[name]
	return issuer, found
}

// successors returns the issuers in next that may verify the tokens of the clients that old has.
// same is false if those clients would have to change to another issuer.
func successors(old Issuer, running, next issuers) (found []Issuer, same bool) {
	if old.Name == anyIssuer {
		return slices.Collect(maps.Values(next)), true
	}
	if issuer, accepted := next.accepting(old.Name); accepted {
		return []Issuer{issuer}, true
	}
	for name, issuer := range next {
		if _, known := running[name]; !known {
			found = append(found, issuer)
		}
	}
	return found, false
}

// issuersEdit says what a change of the issuers does to existing clients.
type issuersEdit struct {
	// subjects is set if jwt:sub gets another value for all clients of an issuer, and someSubjects if it may for any.
	subjects, someSubjects bool
	// replaced is set if an issuer is removed, and another is added.
	replaced bool
	// newURL is set if the keys for their tokens have yet to be fetched.
	newURL bool
	// acceptance is set if other tokens are valid.
	acceptance bool
}

func compareIssuers(running, next issuers) (edit issuersEdit) {
	for _, old := range running {
		found, same := successors(old, running, next)
		differing := 0
		for _, now := range found {
			if now.Qualifies != old.Qualifies || (now.Qualifies && !same) {
				differing++
			}
			edit.newURL = edit.newURL || (now.JWKSURL != "" && now.JWKSURL != old.JWKSURL)
			edit.replaced = edit.replaced || !same
		}
		edit.someSubjects = edit.someSubjects || differing > 0
		edit.subjects = edit.subjects || (same && differing == len(found))
	}
	edit.acceptance = !maps.EqualFunc(running, next, func(old, now Issuer) bool {
		now.Qualifies = old.Qualifies
		return old == now
	})
	return edit
}

// tokensEdit says what a change of http.jwt does to the claims of requests.
type tokensEdit struct {
	issuersEdit
	// place has the changed settings that say where a token is, and validity those that make other tokens valid.
	place, validity []string
}

func compareTokens(e settingsEdit) tokensEdit {
	changed := func(names ...string) []string {
		for i := range names {
			names[i] = jwtPrefix + names[i]
		}
		return e.changed(names...)
	}
	edit := tokensEdit{place: changed("header", "cookie"), validity: changed("unverified", "leeway")}
	ofIssuers := changed("secret", "public_key", "jwks_file", "jwks_url", "issuer", "audience", "issuers")

	if len(ofIssuers) > 0 {
		edit.issuersEdit = compareIssuers(issuersIn(e.running), issuersIn(e.next))
	}
	if edit.acceptance {
		edit.validity = append(edit.validity, ofIssuers...)
	}
	return edit
}

// settings returns the changed settings through which a request may get other claims, or none.
func (edit tokensEdit) settings() []string {
	paths := slices.Concat(edit.place, edit.validity)
	if edit.someSubjects && !slices.Contains(paths, issuersPath) {
		paths = append(paths, issuersPath)
	}
	return paths
}

func isSubject(s source) bool { return isClaim(s) && s.name == "sub" }
func isIssuer(s source) bool  { return isClaim(s) && s.name == "iss" }

// startsWithSubject is the affects for keys that have the subject of every request with a token.
func startsWithSubject(_ *Counter, now policyCounters) bool {
	return slices.ContainsFunc(now[0].Key, func(entry string) bool { return isSubject(alternatives(entry)[0]) })
}

// fallsBackFromClaim is the affects for keys such as "jwt:sub | ip". With any other key, a request
// that has an invalid token is refused, and not counted.
func fallsBackFromClaim(_ *Counter, now policyCounters) bool {
	return slices.ContainsFunc(now[0].Key, func(entry string) bool {
		sources := alternatives(entry)
		return slices.ContainsFunc(sources[:len(sources)-1], isClaim)
	})
}

// dependsOnTierClaim is the affects for counters that only some tiers use, if a claim selects the tier.
func dependsOnTierClaim(old *Counter, now policyCounters) bool {
	lacksCounter := func(tier string) bool { return now.inTier(tier, old.Tag) == nil }
	return reads(isClaim, now[0].TierBy) && len(old.Counts) > 0 && slices.ContainsFunc(now.tiers(), lacksCounter)
}

// tokenEffects returns the effects of http.jwt, the certain one first.
func tokenEffects(e settingsEdit) (effects []keyEffect) {
	possible := func(path, problem, fix string, affects func(*Counter, policyCounters) bool) {
		effects = append(effects, keyEffect{Loss{Setting: path, Problem: problem, Fix: fix, Possible: true}, affects})
	}
	// The list is the cause of what changes within it.
	pathOr := func(path string) string {
		if e.changes(path) && find(e.next, path).Value != "" {
			return path
		}
		return issuersPath
	}
	const (
		subjectRule = "jwt:sub is ISSUER#SUB only for an entry of http.jwt.issuers without `shared_subjects: true`"
		keepSubject = "to keep the keys of an issuer that moves into http.jwt.issuers, give it `shared_subjects: true`; for one that is already there, restore its former issuer and shared_subjects"
		keepTokens  = "make sure that the tokens which clients send stay valid"
	)

	edit := compareTokens(e)
	if edit.subjects {
		loss := Loss{Setting: issuersPath, Problem: "the clients of an issuer get new keys that start from zero, because " + subjectRule, Fix: keepSubject}
		effects = append(effects, keyEffect{loss, startsWithSubject})
	}
	if edit.someSubjects {
		possible(issuersPath, "the clients of an issuer may get new keys that start from zero, because "+subjectRule, keepSubject, onKey(isSubject))
	}
	if edit.replaced {
		possible(pathOr(issuerPath), "clients that change to the new issuer get new keys that start from zero, because the key has jwt:iss",
			"make the change when a period begins", onKey(isIssuer))
	}
	for _, path := range edit.place {
		possible(path, "a request that has its token elsewhere gets another key, which may start from zero",
			"make sure that all clients send their token in the new place", onKey(isClaim))
	}
	if edit.newURL {
		possible(pathOr(jwksURLPath), "until the new key set is fetched, requests are counted by address, which may start from zero",
			"make sure that the node can fetch the URL, and that it has the keys of the present tokens", onKey(isClaim))
	}
	for _, path := range edit.validity {
		possible(path, "a client whose token becomes invalid, or valid, is counted by another source of the key, which may start from zero",
			keepTokens, fallsBackFromClaim)
	}
	for _, path := range slices.Concat(edit.place, edit.validity) {
		possible(path, "a client whose token becomes invalid, or valid, may get another tier, in which these counts do not apply",
			keepTokens, dependsOnTierClaim)
	}
	return effects
}
