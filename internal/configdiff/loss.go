package configdiff

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/policy"
)

// Loss says that counts would no longer apply, or that some may not.
type Loss struct {
	// Policy and Limit are empty if all counts are concerned.
	Policy string `json:"policy,omitempty"`
	Limit  string `json:"limit,omitempty"`
	// Setting is the cause if that is outside the policies.
	Setting string `json:"setting,omitempty"`
	Problem string `json:"problem"`
	Fix     string `json:"fix"`
	Durable bool   `json:"durable"`
	// Protected is set if the node refuses the change.
	Protected bool `json:"protected"`
	// Possible is set if it depends on what clients send whether any count is lost. No node refuses such a change.
	Possible bool `json:"possible,omitempty"`

	// Counter is the one that has the counts. It is nil if Setting is the cause.
	Counter *Counter `json:"-"`
	// InMemory is set if the counts still apply, but are no longer stored.
	InMemory bool `json:"-"`
	// Restart is set if the counts apply until the node restarts.
	Restart bool `json:"-"`
}

// Lost returns a Loss for each of the counters in before whose counts do not apply in now, or may not.
func Lost(before, now []Counter) []Loss { return lostOn(policy.AddressBits{}, before, now) }

// lostOn is Lost for a node with the given prefix lengths, which are zero if they are unknown.
func lostOn(lengths policy.AddressBits, before, now []Counter) (losses []Loss) {
	was := byPolicy(before)
	is := byPolicy(now)
	for i := range before {
		old := &before[i]
		loss := lossOf(old, was[old.Policy], is[old.Policy])
		if loss == nil {
			loss = possibleLoss(old, is[old.Policy], lengths)
		}
		if loss == nil {
			continue
		}
		loss.Policy = old.Policy
		loss.Limit = old.Name
		loss.Durable = old.Durable
		loss.Protected = old.Protected && !loss.Possible
		loss.Counter = old
		losses = append(losses, *loss)
	}
	return losses
}

// AppliesIn reports whether the counts of c apply as they did, in a configuration with the given counters.
func (c *Counter) AppliesIn(now []Counter) bool {
	only := []Counter{*c}
	return len(Lost(only, now)) == 0 && len(Respelled(only, now)) == 0
}

// explainReverts corrects the losses that come from undoing an earlier change. Their keys do not start
// from zero, and the usual fix would keep the mistake.
func explainReverts(losses []Loss, orphans, now []Counter) {
	for _, orphan := range orphans {
		if !orphan.AppliesIn(now) {
			continue
		}
		for i := range losses {
			if l := &losses[i]; l.Policy == orphan.Policy && l.Durable && !l.InMemory && !l.Possible {
				l.Problem = fmt.Sprintf("the earlier counts of limit %s apply again, without what was used since", orphan.Name)
				l.Fix = "if you are undoing a mistake, export the usage first, and add it afterwards with `murmurate adjust`"
			}
		}
	}
}

const everyKey = "every key starts from zero"

// lossOf says what happens to the counts of old, or returns nil if they still apply. was and now
// are the counters of its policy.
func lossOf(old *Counter, was, now policyCounters) *Loss {
	if len(now) == 0 {
		return &Loss{
			Problem: "the policy is gone, so checks that name it fail",
			Fix:     fmt.Sprintf("if the policy was renamed, name it %q again; if it was left out, put it back", old.Policy),
		}
	}
	if _, sameSources := pairSources(old.Key, now[0].Key); !sameSources {
		return &Loss{
			Problem: "the policy's key has changed, so clients get new keys that start from zero",
			Fix:     fmt.Sprintf("clients whose key is different now get their counts back with the former key, %q", old.Key),
		}
	}
	if renamed := newName(old, was, now); renamed != "" {
		return &Loss{
			Problem: everyKey,
			Fix:     fmt.Sprintf("if it is now called %s, add `counter: %s` to that limit", renamed, old.Counter),
		}
	}

	// Each tier is followed by itself: a tier that keeps the counter does not help the keys of another.
	for _, tier := range slices.Sorted(maps.Keys(old.Counts)) {
		if loss := lossInTier(old, tier, now); loss != nil {
			loss.Possible = mayLeaveTier(old, now)
			return loss
		}
	}

	// What remains is a counter of overrides, or one from a record that lists no tiers.
	isStored := func(c Counter) bool { return c.Tag == old.Tag && c.Durable }
	switch {
	case !now.hasTag(old.Tag):
		return missingLimit(old)
	case old.Durable && !slices.ContainsFunc(now, isStored):
		return notDurable()
	}
	return nil
}

// possibleLoss says why some clients may lose the counts of old, for which lossOf has found no loss,
// or returns nil.
func possibleLoss(old *Counter, now policyCounters, lengths policy.AddressBits) *Loss {
	pairs, _ := pairSources(old.Key, now[0].Key)
	otherLengths := func(p sourceEdit) bool { return p.old.lengthsOn(lengths) != p.now.lengthsOn(lengths) }
	if slices.ContainsFunc(pairs, otherLengths) {
		return &Loss{
			Problem:  "addresses get new keys that start from zero, unless the node's prefix lengths are the default ones",
			Fix:      fmt.Sprintf("if http.ipv4_prefix is not 32 or http.ipv6_prefix is not 64, keep the key %q", old.Key),
			Possible: true,
		}
	}

	pathsKnown := old.Paths != "" && now[0].Paths != ""
	if pathsKnown && old.Paths != now[0].Paths {
		return &Loss{
			Problem:  "the key takes its value from the path as match reads it, so some paths may get new keys that start from zero",
			Fix:      "keep each {NAME} on its segment, and keep case_sensitive and the letter case of the patterns",
			Possible: true,
		}
	}
	return cmp.Or(respelledKeyLoss(old, pairs), respelledTierLoss(old, now))
}

// keptCounters returns those of before that have no certain loss. losses must come from before.
func keptCounters(before []Counter, losses []Loss) (kept []Counter) {
	lost := make(map[*Counter]bool)
	for _, l := range losses {
		lost[l.Counter] = !l.Possible
	}
	for i := range before {
		if !lost[&before[i]] {
			kept = append(kept, before[i])
		}
	}
	return kept
}

// newName returns the name of a new limit that would have old's counts if it had old's name, or "".
func newName(old *Counter, was, now policyCounters) string {
	if now.hasTag(old.Tag) {
		return ""
	}
	for _, c := range now {
		if c.Kind == old.Kind && !was.hasTag(c.Tag) {
			return c.Name
		}
	}
	return ""
}

// lossInTier is lossOf for the requests of one tier.
func lossInTier(old *Counter, tier string, now policyCounters) *Loss {
	next := now.tierFor(old, tier)
	if slices.Contains(now[0].UnlimitedTiers, next) {
		return &Loss{
			Problem: fmt.Sprintf("tier %s is unlimited, so its keys are no longer counted", tier),
			Fix:     "to count them without denying, give the tier a limit with `soft: true`",
		}
	}

	kept := now.inTier(next, old.Tag)
	switch {
	case kept == nil && tier == noTier:
		return missingLimit(old)
	case kept == nil:
		return &Loss{
			Problem: fmt.Sprintf("the keys of tier %s start from zero", tier),
			Fix:     fmt.Sprintf("keep the tier %s, selected by %s, with the limit %s, %s", tier, old.TierBy, old.Name, old.Kind),
		}
	case old.Durable && !kept.Durable:
		return notDurable()
	}
	return nil
}

func missingLimit(old *Counter) *Loss {
	return &Loss{
		Problem: everyKey,
		Fix:     fmt.Sprintf("give the policy a limit with the name or counter %s, %s", old.Counter, old.Kind),
	}
}

func notDurable() *Loss {
	return &Loss{
		Problem:  "the limit is no longer durable, so a crash can lose its counts",
		Fix:      "give the limit `durable: true`",
		InMemory: true,
	}
}

// HowToProceed is the way past a protection, for an operator who means the change.
const HowToProceed = "to make the change anyway, first deploy the former policy without `protect: true`, and then the change"

// Refusal returns an error that matches policy.ErrProtected if any of the losses is protected.
func Refusal(losses []Loss) error {
	protected := slices.DeleteFunc(slices.Clone(losses), func(l Loss) bool { return !l.Protected })
	if len(protected) == 0 {
		return nil
	}
	first := protected[0]
	limits := fmt.Sprintf("limit %s of policy %s", first.Limit, first.Policy)
	if more := len(protected) - 1; more > 0 {
		limits += fmt.Sprintf(" (and %d more)", more)
	}
	return fmt.Errorf("%w: %s would lose its counts: %s; %s; %s", policy.ErrProtected, limits, first.Problem, first.Fix, HowToProceed)
}
