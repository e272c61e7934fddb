package diff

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
	// Protected is set if the node refuses the change because the policy is protected.
	Protected bool `json:"protected"`
	// Possible is set if it depends on what clients send whether any count is lost. No node refuses such a change.
	Possible bool `json:"possible,omitempty"`
	// StartOver is set if the node refuses the change until each of these policies has that start_over.
	StartOver map[string]string `json:"start_over,omitempty"`
	// Meant is set if the policies have the start_over that allows the change.
	Meant bool `json:"meant,omitempty"`

	// Counter is the one that has the counts. It is nil if all counts are concerned.
	Counter *Counter `json:"-"`
	// InMemory is set if the counts still apply, but are no longer stored.
	InMemory bool `json:"-"`
	// Restart is set if the counts apply until the node restarts.
	Restart bool `json:"-"`
	// uncounted is set if the keys of a tier are no longer counted at all.
	uncounted bool
}

// leavesCounter reports whether some keys certainly get another counter, or the limit is gone.
func (l *Loss) leavesCounter() bool { return !l.Possible && !l.InMemory && !l.uncounted }

// lost returns a Loss for each of the counters in before whose counts do not apply in now, or may not.
// e is empty if the settings are unknown.
func lost(e settingsEdit, before, now []Counter) []Loss {
	before, now = withWrittenLengths(e, before, now)
	losses := lostByPolicies(lengthsIn(e.running), before, now)
	return append(losses, lostBySettings(e, keptCounters(before, losses), now)...)
}

// lostByPolicies returns the losses on a node with the given prefix lengths, which are zero if they are unknown.
func lostByPolicies(lengths policy.AddressBits, before, now []Counter) (losses []Loss) {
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
	if !KeepsKey(old.Key, now[0].Key) {
		return changedKey(old)
	}
	if renamed := newName(old, was, now); renamed != "" {
		return &Loss{
			Problem: everyKey,
			Fix:     fmt.Sprintf("if it is now called %s, add `counter: %s` to that limit", renamed, old.Counter),
		}
	}

	// Each tier is followed by itself: a tier that keeps the counter does not help the keys of another.
	var milder *Loss
	for _, tier := range slices.Sorted(maps.Keys(old.Counts)) {
		if loss := lossInTier(old, tier, now); loss != nil {
			loss.Possible = mayLeaveTier(old, now)
			if loss.leavesCounter() {
				return loss
			}
			milder = cmp.Or(milder, loss) // it must not hide a new counter in a later tier
		}
	}
	if milder != nil {
		return milder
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
	return cmp.Or(respelledKeyLoss(old, pairs), bareAddressLoss(old, now[0].Key), respelledTierLoss(old, now))
}

// keptCounters returns those of before that keys may still get. losses must come from before.
func keptCounters(before []Counter, losses []Loss) (kept []Counter) {
	left := make(map[*Counter]bool)
	for _, l := range losses {
		left[l.Counter] = l.leavesCounter()
	}
	for i := range before {
		if !left[&before[i]] {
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

			uncounted: true,
		}
	}

	kept := now.inTier(next, old.Tag)
	switch {
	case kept == nil && tier == noTier:
		return missingLimit(old)
	case kept == nil:
		return &Loss{
			Problem: fmt.Sprintf("the keys of tier %s start from zero", tier),
			Fix:     fmt.Sprintf("keep the tier %s, selected by %s, with the limit %s, %s", tier, old.TierBy, old.Name, old.requirements()),
		}
	case old.Durable && !kept.Durable:
		return notDurable()
	}
	return nil
}

func changedKey(old *Counter) *Loss {
	fix := fmt.Sprintf("clients whose key is different now get their counts back with the former key, %q", old.Key)
	if len(old.Key) == 0 {
		fix = "the policy had no `key`, so remove that setting to keep the counts"
	}
	return &Loss{Problem: "the policy's key has changed, so clients get new keys that start from zero", Fix: fix}
}

func missingLimit(old *Counter) *Loss {
	return &Loss{
		Problem: everyKey,
		Fix:     fmt.Sprintf("give the policy a limit with the name or counter %s, %s", old.Counter, old.requirements()),
	}
}

func notDurable() *Loss {
	return &Loss{
		Problem:  "the limit is no longer durable, so a crash can lose its counts",
		Fix:      "give the limit `durable: true`",
		InMemory: true,
	}
}
