package diff

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// respelling says how the functions around the sources of a key or a tier change. It affects only
// the values that such a function alters, and the comparison cannot know whether there are any.
type respelling struct{ added, removed functions }

func respellingOf(pairs []sourceEdit) (r respelling) {
	for _, p := range pairs {
		r.added.lower = r.added.lower || (p.now.lower && !p.old.lower)
		r.added.trim = r.added.trim || (p.now.trim && !p.old.trim)
		r.removed.lower = r.removed.lower || (p.old.lower && !p.now.lower)
		r.removed.trim = r.removed.trim || (p.old.trim && !p.now.trim)
	}
	return r
}

func (f functions) any() bool { return f.lower || f.trim }

func (r respelling) any() bool { return r.added.any() || r.removed.any() }

// values describes the values that r affects.
func (r respelling) values() string {
	var traits []string
	if r.added.lower || r.removed.lower {
		traits = append(traits, "with upper-case letters")
	}
	if r.added.trim || r.removed.trim {
		traits = append(traits, "with space around them")
	}
	return "values " + strings.Join(traits, " or ")
}

// findsFormerKeys reports whether a request that had a durable count under the old sources still gets it.
// Before a check, a node looks for such a count under the values as they were sent; see
// policy.Applied.FormerKey. That is the old key only if nothing had altered those values.
func findsFormerKeys(pairs []sourceEdit) bool {
	return !slices.ContainsFunc(pairs, func(p sourceEdit) bool { return p.old.any() || !isKeptAsSent(p.now) })
}

// isKeptAsSent reports whether a former key has the value that s would give without its functions.
func isKeptAsSent(s source) bool {
	switch s.kind {
	case policy.KeyAttr, policy.KeyIP, policy.KeyGlobal:
		return true
	case policy.KeyHeader:
		return !httpsyntax.IsCredentialHeader(s.name)
	case policy.KeyPath:
		return s.name != ""
	case policy.KeyJWT, policy.KeyBody, policy.KeyQuery: // a parameter can also come within the path
		return !s.any()
	default:
		return false
	}
}

// respelledKeyLoss returns a possible loss if old's counts depend on functions that the pairs change.
func respelledKeyLoss(old *Counter, pairs []sourceEdit) *Loss {
	r := respellingOf(pairs)
	if !r.any() || (old.Durable && findsFormerKeys(pairs)) {
		return nil
	}
	return &Loss{
		Problem:  r.values() + " get other keys, which may start from zero; all other keys keep their counts",
		Fix:      fmt.Sprintf("if clients send such values, make the change when a period begins, or keep the key %q", old.Key),
		Possible: true,
	}
}

// bareAddressLoss returns a possible loss if the key gains the source ip. A check that gives an address as its key
// then means that address, and no longer a value of the first source. A node cannot look for the earlier count as it
// does for a former key, because any client could send that value, and so take over the checks of the address.
func bareAddressLoss(old *Counter, now []string) *Loss {
	if len(now) != 1 || reads(isAddress, old.Key...) || !reads(isAddress, now...) {
		return nil
	}
	return &Loss{
		Problem:  "a check that gives an IP address as its key now counts under that address, and may start from zero; all other keys keep their counts",
		Fix:      fmt.Sprintf("if checks give such keys, make the change when a period begins, or keep the key %q", old.Key),
		Possible: true,
	}
}

// tierPairs is pairSources for tiers.by. now must not be empty.
func tierPairs(old *Counter, now policyCounters) (pairs []sourceEdit, ok bool) {
	return pairSources([]string{old.TierBy}, []string{now[0].TierBy})
}

// mayLeaveTier reports whether the requests of a tier may get the policy's own limits instead, and
// find old's counts there. They may if the functions in tiers.by change, because a value can then
// stop naming its tier. The loss is then only possible, so a node does not refuse the file.
func mayLeaveTier(old *Counter, now policyCounters) bool {
	pairs, _ := tierPairs(old, now)
	own := now.inTier(noTier, old.Tag)
	return respellingOf(pairs).any() && own != nil && own.Durable == old.Durable
}

// tiers returns the names of the tiers, and noTier.
func (p policyCounters) tiers() []string {
	names := slices.Clone(p[0].UnlimitedTiers)
	for i := range p {
		names = slices.AppendSeq(names, maps.Keys(p[i].Counts))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// mayMove reports whether r can give the tier to to a request that had the tier from.
func (r respelling) mayMove(from, to string) bool {
	// "Pro" or " pro" named no tier, and now means pro. Or the other way round.
	gains := r.added.any() && from == noTier
	loses := r.removed.any() && to == noTier
	// Tiers can also have upper-case letters in their own names.
	lowered := r.added.lower && from != strings.ToLower(from)
	raised := r.removed.lower && to != strings.ToLower(to)
	return gains || loses || lowered || raised
}

// respelledTierLoss returns a possible loss if a change of the functions in tiers.by can move
// requests from old to a tier that has another counter, or none.
func respelledTierLoss(old *Counter, now policyCounters) *Loss {
	pairs, _ := tierPairs(old, now)
	r := respellingOf(pairs)
	if !r.any() {
		return nil
	}
	for _, to := range now.tiers() {
		if now.inTier(to, old.Tag) != nil {
			continue
		}
		for from := range old.Counts {
			if r.mayMove(from, to) {
				return &Loss{
					Problem:  r.values() + " in tiers.by may select another tier, in which these counts do not apply; all other requests keep their tier",
					Fix:      fmt.Sprintf("if clients send such values, make the change when a period begins, or keep `by: %s`", old.TierBy),
					Possible: true,
				}
			}
		}
	}
	return nil
}

// Respelled says what lower() and trim() change if they are added to a key or to tiers.by, or removed.
// It leaves out the counts that are at risk, which are losses.
func Respelled(before, now []Counter) (warnings []Warning) {
	was := byPolicy(before)
	is := byPolicy(now)
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if len(is[name]) == 0 {
			continue
		}
		old := &was[name][0]
		durable := slices.ContainsFunc(was[name], func(c Counter) bool { return c.Durable })

		pairs, _ := pairSources(old.Key, is[name][0].Key)
		if r := respellingOf(pairs); r.any() && durable && findsFormerKeys(pairs) {
			warnings = append(warnings, Warning{
				Policy:  name,
				Problem: r.values() + " get other keys once their period ends; until then, a durable count that is in use stays with its key",
				Fix:     "nothing, unless such values belong to different clients, who then share one limit",
				Durable: true,
			})
		}

		pairs, _ = tierPairs(old, is[name])
		if respellingOf(pairs).any() {
			warning := respelledTiers(pairs, is[name].tiers())
			warning.Policy = name
			warning.Durable = durable
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// respelledTiers says what a change of the functions in tiers.by does to the choice among the given tiers.
func respelledTiers(pairs []sourceEdit, tiers []string) Warning {
	lowersAll := !slices.ContainsFunc(pairs, func(p sourceEdit) bool { return !p.now.lower })
	for _, tier := range tiers {
		if lower := strings.ToLower(tier); lowersAll && tier != lower {
			return Warning{
				Problem: fmt.Sprintf("no request can select the tier %s, because tiers.by has lower()", tier),
				Fix:     "rename that tier to " + lower,
			}
		}
	}
	return Warning{
		Problem: respellingOf(pairs).values() + " in tiers.by may select another tier; all other requests keep their tier",
		Fix:     "check how your requests spell the names of the tiers",
	}
}
