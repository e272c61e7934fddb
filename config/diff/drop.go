package diff

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/murmurate/murmurate/policy"
)

// largeDrop is the factor by which a count must fall to look like a slip. It is one missing digit.
const largeDrop = 10

// drops warns of each limit that keeps its counts under a far lower count. The node cannot tell
// that from a downgrade, so the bans and spent credits that it causes outlast a revert.
func drops(before, now []Counter) (warnings []Warning) {
	is := byPolicy(now)
	for i := range before {
		old := &before[i]
		for _, drop := range dropsOf(old, is[old.Policy]) {
			warnings = append(warnings, Warning{
				Policy:  old.Policy,
				Problem: drop + ", and keys that have used more are over the limit at once",
				Fix:     "check the number: a revert does not end the cooldowns or give back the credits that it causes; see docs/guides/operations.md#undo-a-count-that-was-too-low",
			})
		}
	}
	return warnings
}

// dropsOf describes the large drops of old in its tiers. Tiers with the same figures are described once.
func dropsOf(old *Counter, now policyCounters) (found []string) {
	type drop struct{ from, to int64 }
	seen := make(map[drop]bool)
	note := func(what string, d drop) {
		isLarge := d.from > 0 && d.to <= d.from/largeDrop
		if isLarge && !seen[d] {
			seen[d] = true
			found = append(found, fmt.Sprintf("%s falls from %s to %s", what, old.format(d.from), old.format(d.to)))
		}
	}

	for _, tier := range slices.Sorted(maps.Keys(old.Counts)) {
		next := now.tierFor(old, tier)
		kept := now.inTier(next, old.Tag)
		if kept == nil {
			continue // a loss
		}
		what := "the count of limit " + kept.Name
		if tier != noTier {
			what += " in tier " + tier
		}
		note(what, drop{old.Counts[tier], kept.Counts[next]})
		if old.MaxCount > 0 {
			// Without count_from, the requests that brought a count get the configured one.
			highest := max(kept.MaxCount, kept.Counts[next])
			note("the highest count of limit "+kept.Name, drop{old.MaxCount, highest})
		}
	}
	return found
}

func (c *Counter) format(count int64) string {
	if c.Money {
		return policy.Amount(count).String()
	}
	return strconv.FormatInt(count, 10)
}
