package diff

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// HowToProceed is the way past a protection, for an operator who means the change.
const HowToProceed = "to make the change anyway, first deploy the former policy without `protect: true`, and then the change"

// maxDescribed bounds the losses that one error describes.
const maxDescribed = 10

// Refusal returns the error of a node that finds these losses, or nil if it accepts them. The error
// matches policy.ErrProtected or policy.ErrNewCounter.
func Refusal(losses []Loss) error {
	protected := slices.DeleteFunc(slices.Clone(losses), func(l Loss) bool { return !l.Protected })
	if len(protected) > 0 {
		return fmt.Errorf("%w: %s; %s", policy.ErrProtected, describe(protected), HowToProceed)
	}
	refused := slices.DeleteFunc(slices.Clone(losses), func(l Loss) bool { return len(l.StartOver) == 0 })
	if len(refused) == 0 {
		return nil
	}

	// One value allows all losses of its policy, so the operator should see each of them first.
	var descriptions []string
	last := min(len(refused), maxDescribed) - 1
	for i := range last {
		descriptions = append(descriptions, describe(refused[i:i+1]))
	}
	descriptions = append(descriptions, describe(refused[last:]))
	return fmt.Errorf("%w: %s; %s", policy.ErrNewCounter, strings.Join(descriptions, "; also, "), HowToStartOver(refused))
}

// describe gives the details of the first of losses.
func describe(losses []Loss) string {
	first := losses[0]
	limits := fmt.Sprintf("limit %s of policy %s", first.Limit, first.Policy)
	if more := len(losses) - 1; more > 0 {
		limits += fmt.Sprintf(" (and %d more)", more)
	}
	if first.Setting != "" {
		limits += ", because of " + first.Setting + ","
	}
	return fmt.Sprintf("%s would lose its counts: %s; %s", limits, first.Problem, first.Fix)
}

// HowToStartOver says what to write so that a node accepts the losses. It returns "" if none needs that.
func HowToStartOver(losses []Loss) string {
	values := make(map[string]string)
	for _, l := range losses {
		maps.Copy(values, l.StartOver)
	}
	var steps []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		steps = append(steps, fmt.Sprintf("`start_over: %s` in policy %s", values[name], name))
	}
	if len(steps) == 0 {
		return ""
	}
	return "if you mean the keys to start from zero, write " + strings.Join(steps, " and ") + " (Policy.StartOver in Go)"
}

func (l *Loss) sameSubject(other *Loss) bool {
	return l.Policy == other.Policy && l.Limit == other.Limit && l.Setting == other.Setting
}

// distinct keeps the first of the losses that say the same about one limit.
func distinct(losses []Loss) (kept []Loss) {
	for _, l := range losses {
		repeats := func(earlier Loss) bool {
			return earlier.sameSubject(&l) && earlier.Problem == l.Problem && maps.Equal(earlier.StartOver, l.StartOver)
		}
		if !slices.ContainsFunc(kept, repeats) {
			kept = append(kept, l)
		}
	}
	return kept
}

// Verdict returns the losses of renewals. inUse says whether a lost counter has usage in an open
// period; nothing forbids the loss of one that has none.
func Verdict(renewals []Renewal, inUse func(*Renewal) bool) (losses []Loss) {
	for i := range renewals {
		r := &renewals[i]
		if r.Protected || r.Meant || r.Undo || inUse(r) {
			losses = append(losses, r.Loss)
		}
	}
	return distinct(losses)
}

// AddVerdict puts the losses that a node has judged in the place of those that [Compare] has found.
func (d *Diff) AddVerdict(verdict []Loss) {
	isJudged := func(l Loss) bool {
		return l.Durable && !l.Possible && slices.ContainsFunc(verdict, func(judged Loss) bool { return judged.sameSubject(&l) })
	}
	d.Losses = append(slices.DeleteFunc(d.Losses, isJudged), verdict...)
}
