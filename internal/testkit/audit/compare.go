package audit

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Difference is reported usage that the books cannot explain.
type Difference struct {
	// Accounts has one element, unless the accounts are possible one by one but not together.
	Accounts []Account
	// Summary gives the reported and the expected usage in one line.
	Summary string
	// History lists every attempt that named the accounts.
	History string
}

func (d Difference) String() string {
	return d.Summary + "\n" + d.History
}

// Compare returns the differences between the books and the usage that was reported at the given
// time, which must be after all recorded attempts. It judges only the accounts in reported.
func (b *Books) Compare(now time.Time, reported Amounts) []Difference {
	b.mu.Lock()
	defer b.mu.Unlock()
	var differences []Difference
	differ := func(accounts []Account, summary string) {
		differences = append(differences, Difference{accounts, summary, b.historyLocked(accounts)})
	}
	var doubtful []Account
	for _, account := range sortedAccounts(reported) {
		alone := []Account{account}
		possible := b.sumsLocked(now, alone, nil)
		least, most := extremes(possible)
		problem := explain(possible, vector{reported[account]})
		switch {
		case problem != "" && least == most:
			differ(alone, fmt.Sprintf("%v: reported %d, want %d (%+d)", account, reported[account], least, reported[account]-least))
		case problem != "":
			differ(alone, fmt.Sprintf("%v: reported %d, want a sum from %d to %d: %s", account, reported[account], least, most, problem))
		case least != most:
			doubtful = append(doubtful, account)
		}
	}
	for _, group := range b.linkedLocked(doubtful) {
		var total vector
		for _, account := range group {
			total = append(total, reported[account])
		}
		problem := explain(b.sumsLocked(now, group, nil), total)
		if problem != "" {
			differ(group, fmt.Sprintf("%v: reported %d together: %s", group, total, problem))
		}
	}
	return differences
}

// Bounds returns the least and the most that the account may have used. They are equal when no
// doubt is left. Not every value between them is possible; [Books.Compare] knows which are.
func (b *Books) Bounds(now time.Time, account Account) (least, most int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return extremes(b.sumsLocked(now, []Account{account}, nil))
}

func extremes(possible []*sums) (least, most int64) {
	least = math.MaxInt64
	for _, s := range possible {
		least = min(least, s.certain[0]+s.least[0][0])
		most = max(most, s.certain[0]+s.most[0][0])
	}
	return least, most
}

// explain says why the total is not accepted, or returns "" if it is possible.
func explain(possible []*sums, total vector) string {
	for _, s := range possible {
		if s.contains(total) {
			return ""
		}
	}
	if slices.ContainsFunc(possible, (*sums).gaveUp) {
		return "too many calls are in doubt to decide; repeat them or use more keys"
	}
	return "no choice of whole calls gives that"
}

// sumsLocked returns the possible totals for each combination of the accounts' openings that
// begins with chosen.
func (b *Books) sumsLocked(now time.Time, accounts []Account, chosen []opening) []*sums {
	if len(chosen) < len(accounts) {
		var all []*sums
		for _, next := range b.openingsLocked(accounts[len(chosen)], now) {
			all = append(all, b.sumsLocked(now, accounts, append(chosen, next))...)
		}
		return all
	}
	var calls [][]vector
	for _, call := range b.callsLocked(accounts) {
		calls = append(calls, call.contributions(accounts, chosen))
	}
	return []*sums{newSums(len(accounts), calls)}
}

func (b *Books) callsLocked(accounts []Account) []*Call {
	var calls []*Call
	for _, account := range accounts {
		calls = append(calls, b.calls[account]...)
	}
	slices.SortFunc(calls, func(a, b *Call) int { return a.number - b.number })
	return slices.Compact(calls)
}

// linkedLocked returns the groups of two or more accounts that are connected by calls whose
// outcome or final amount may be in doubt.
func (b *Books) linkedLocked(accounts []Account) [][]Account {
	free := make(map[Account]bool)
	for _, account := range accounts {
		free[account] = true
	}
	var groups [][]Account
	for _, first := range accounts {
		if !free[first] {
			continue
		}
		delete(free, first)
		group := []Account{first}
		for i := 0; i < len(group); i++ {
			for _, call := range b.calls[group[i]] {
				for _, other := range sortedAccounts(call.charges) {
					if free[other] && call.inDoubt() {
						delete(free, other)
						group = append(group, other)
					}
				}
			}
		}
		if len(group) > 1 {
			groups = append(groups, group)
		}
	}
	return groups
}

func (c *Call) inDoubt() bool {
	accounts := sortedAccounts(c.charges)
	return len(c.contributions(accounts, make([]opening, len(accounts)))) > 1
}
