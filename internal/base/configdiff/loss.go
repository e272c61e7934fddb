package configdiff

import (
	"fmt"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/policy"
)

// Loss says that counts would no longer apply.
type Loss struct {
	// Policy and Limit are empty if all counts are concerned.
	Policy string `json:"policy,omitempty"`
	Limit  string `json:"limit,omitempty"`
	// Setting is the cause if that is outside the policies. The counts then apply until the restart.
	Setting string `json:"setting,omitempty"`
	Problem string `json:"problem"`
	Fix     string `json:"fix"`
	Durable bool   `json:"durable"`
	// Protected is set if the node refuses the change.
	Protected bool `json:"protected"`

	// Counter is the one that has the counts. It is nil if Setting is the cause.
	Counter *Counter `json:"-"`
	// InMemory is set if the counts still apply, but are no longer stored.
	InMemory bool `json:"-"`
}

// Lost returns a Loss for each of the counters in before whose counts do not apply in now.
func Lost(before, now []Counter) (losses []Loss) {
	was := byPolicy(before)
	is := byPolicy(now)
	for i := range before {
		old := &before[i]
		loss := lossOf(old, was[old.Policy], is[old.Policy])
		if loss == nil {
			continue
		}
		loss.Policy = old.Policy
		loss.Limit = old.Name
		loss.Durable = old.Durable
		loss.Protected = old.Protected
		loss.Counter = old
		losses = append(losses, *loss)
	}
	return losses
}

// AppliesIn reports whether the counts of c apply in a configuration with the given counters.
func (c *Counter) AppliesIn(now []Counter) bool {
	losses := Lost([]Counter{*c}, now)
	return len(losses) == 0
}

// explainReverts corrects the losses that come from undoing an earlier change. Their keys do not start
// from zero, and the usual fix would keep the mistake.
func explainReverts(losses []Loss, orphans, now []Counter) {
	for _, orphan := range orphans {
		if !orphan.AppliesIn(now) {
			continue
		}
		for i := range losses {
			if l := &losses[i]; l.Policy == orphan.Policy && l.Durable && !l.InMemory {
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
	if !keepsKeys(old.Key, now[0].Key) {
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
