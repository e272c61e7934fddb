package audit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

func (a Account) String() string {
	return fmt.Sprintf("%s/%s %q", a.Policy, a.Limit, a.Key)
}

func (o Outcome) String() string {
	return [...]string{"unanswered", "acknowledged", "shared", "denied", "refused"}[o]
}

func sortedAccounts[V any](set map[Account]V) []Account {
	return slices.SortedFunc(maps.Keys(set), func(a, b Account) int {
		return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Policy, b.Policy), cmp.Compare(a.Limit, b.Limit), cmp.Compare(a.Period, b.Period))
	})
}

// historyLocked lists the attempts that named the accounts, one on a line, by their start.
func (b *Books) historyLocked(accounts []Account) string {
	type line struct {
		Attempt
		action string
	}
	var lines []line
	inOrder := func(amounts Amounts) (v vector) {
		for _, account := range accounts {
			v = append(v, amounts[account])
		}
		return v
	}
	for _, call := range b.callsLocked(accounts) {
		name := cmp.Or(call.id, fmt.Sprintf("#%d (no id)", call.number))
		for _, check := range call.checks {
			lines = append(lines, line{check, fmt.Sprintf("check %s for %d", name, inOrder(call.charges))})
		}
		for _, s := range call.settlements {
			lines = append(lines, line{s.Attempt, fmt.Sprintf("settle %s at %d", name, inOrder(s.final))})
		}
	}
	for _, account := range accounts {
		for _, reset := range b.resets[account] {
			lines = append(lines, line{reset, "reset " + account.String()})
		}
	}
	slices.SortStableFunc(lines, func(a, b line) int { return a.Start.Compare(b.Start) })
	var text strings.Builder
	for _, l := range lines {
		took := "open"
		if !l.End.IsZero() {
			took = l.End.Sub(l.Start).String()
		}
		fmt.Fprintf(&text, "  %s (%s) %s: %v %s\n", l.Start.UTC().Format("15:04:05.000000"), took, l.action, l.Outcome, l.Note)
	}
	return text.String()
}
