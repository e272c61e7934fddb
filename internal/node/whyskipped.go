package node

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// skippedPolicies returns the policies of set that may count t's client under a key that t does not give.
// found has the policies with findings.
func skippedPolicies(set *policy.Set, t policy.Target, found []policy.KeyStatus) (skipped []policy.SkippedPolicy) {
	for _, p := range set.Policies() {
		// Checks can give a policy any key, whatever it would build from a request.
		hasFindings := slices.ContainsFunc(found, func(s policy.KeyStatus) bool { return s.Policy == p.Name })
		hasGivenKey := t.Attributes == nil && len(p.Key) > 1 && hasFindings
		t.Policy = p.Name
		if needs := lackingParts(set, &p, &t); len(needs) > 0 && !hasGivenKey {
			skipped = append(skipped, policy.SkippedPolicy{Policy: p.Name, Needs: needs})
		}
	}
	slices.SortFunc(skipped, func(a, b policy.SkippedPolicy) int { return cmp.Compare(a.Policy, b.Policy) })
	return skipped
}

// lackingParts returns the policy.SkippedPolicy.Needs of p, or nothing if t gives its key.
func lackingParts(set *policy.Set, p *policy.Policy, t *policy.Target) []string {
	needed := slices.DeleteFunc(slices.Clone(p.Key), func(entry string) bool { return firstSource(entry) == string(policy.KeyGlobal) })

	_, err := set.TargetKeys(t)
	if refusal, ok := errors.AsType[*policy.InputError](err); ok && refusal.MissingKey {
		return needed // the refusal names only the first part that is missing
	}
	if _, lacks := set.TargetHint(t); len(lacks) > 0 {
		return slices.DeleteFunc(lacks, func(entry string) bool { return firstSource(entry) == string(policy.KeyGlobal) })
	}

	// Under a key such as attr:user, an address finds only the requests that had no user.
	_, notAddress := netip.ParseAddr(t.Key)
	if notAddress == nil && len(p.Key) == 1 && !strings.HasPrefix(firstSource(p.Key[0]), string(policy.KeyIP)) {
		return needed
	}
	return nil
}

// firstSource returns the source that an entry of a policy's key prefers, without its functions.
func firstSource(entry string) string {
	first, _, _ := strings.Cut(entry, "|")
	return policy.BareSource(first)
}
