package audit

import (
	"slices"
	"time"
)

// never is later than every time in the books.
var never = time.Unix(1<<40, 0)

func (a Attempt) end() time.Time {
	if a.End.IsZero() {
		return never
	}
	return a.End
}

func (a Attempt) succeeded() bool {
	return a.Outcome == Acknowledged || a.Outcome == Shared
}

// effectiveChecks returns the attempts that may be the one that charged the call.
func (c *Call) effectiveChecks() []Attempt {
	// A denial comes from one policy. Another can still have the charge of an earlier attempt, which
	// it would take back, except that a further attempt is admitted and relies on it. The caller
	// need not have received that attempt's answer.
	mayOutliveDenial := c.hasSeveralPolicies() && slices.ContainsFunc(c.checks, c.mayBeAdmitted)

	var effective []Attempt
	for _, attempt := range c.checks {
		for _, other := range c.checks {
			if other.Outcome == Acknowledged && other.end().Before(attempt.end()) {
				attempt.End = other.End
			}
		}
		alreadyCharged := attempt.end().Before(attempt.Start)
		leftCharge := mayOutliveDenial && attempt.Outcome == Unanswered
		if !alreadyCharged && (leftCharge || c.mayBeAdmitted(attempt)) {
			effective = append(effective, attempt)
		}
	}
	return effective
}

// mayBeAdmitted reports whether an attempt succeeded, or is unanswered and no later denial disproves it.
func (c *Call) mayBeAdmitted(attempt Attempt) bool {
	if attempt.Outcome != Unanswered {
		return attempt.succeeded()
	}
	return !slices.ContainsFunc(c.checks, func(other Attempt) bool {
		return other.Outcome == Denied && !other.Start.Before(attempt.end())
	})
}

func (c *Call) hasSeveralPolicies() bool { return len(byPolicy(sortedAccounts(c.charges))) > 1 }

// finalAmounts returns what the call may cost, given that it was charged.
func (c *Call) finalAmounts() []Amounts {
	settled := false
	settledBy := never
	for _, s := range c.settlements {
		settled = settled || s.succeeded()
		if s.Outcome == Acknowledged && s.end().Before(settledBy) {
			settledBy = s.end()
		}
	}
	var amounts []Amounts
	if !settled {
		amounts = append(amounts, c.charges)
	}
	for _, s := range c.settlements {
		mayApply := s.succeeded() || s.Outcome == Unanswered
		if mayApply && !s.Start.After(settledBy) {
			amounts = append(amounts, s.final)
		}
	}
	return amounts
}

// opening says when an account last began to count from zero. A check that ended before earliest
// does not count, and one that started at or after latest does.
type opening struct {
	earliest, latest time.Time
}

// withReset returns the opening after a reset has been applied as well.
func (o opening) withReset(reset Attempt, skew time.Duration) opening {
	earliest := reset.Start.Add(-skew)
	if earliest.After(o.earliest) {
		o.earliest = earliest
	}
	// Equal times do not say which came first.
	latest := reset.end().Add(skew + time.Nanosecond)
	if latest.After(o.latest) {
		o.latest = latest
	}
	return o
}

// openingsLocked returns the account's possible openings. There are several only if a reset went
// unanswered.
func (b *Books) openingsLocked(account Account, now time.Time) []opening {
	var known opening
	if account.Period > 0 {
		start := now.Add(-time.Duration(now.UnixNano()) % account.Period)
		known = opening{start.Add(-b.Skew), start.Add(b.Skew)}
	}
	for _, reset := range b.resets[account] {
		if reset.succeeded() {
			known = known.withReset(reset, b.Skew)
		}
	}
	openings := []opening{known}
	for _, reset := range b.resets[account] {
		possible := known.withReset(reset, b.Skew)
		if reset.Outcome == Unanswered && !slices.Contains(openings, possible) {
			openings = append(openings, possible)
		}
	}
	return openings
}

// contributions returns each way in which the call may count in the accounts.
func (c *Call) contributions(accounts []Account, openings []opening) []vector {
	var all []vector
	if !slices.ContainsFunc(c.checks, Attempt.succeeded) {
		all = append(all, make(vector, len(accounts)))
	}
	checks := c.effectiveChecks()
	for _, amounts := range c.finalAmounts() {
		ways := []vector{make(vector, len(accounts))}
		for _, policy := range byPolicy(accounts) {
			// An unanswered attempt may have reached only this policy, and its repeat the others.
			var extended []vector
			for _, check := range checks {
				further := ways
				for _, i := range policy {
					further = withAmount(further, i, openings[i].counted(check, amounts[accounts[i]]))
				}
				extended = append(extended, further...)
			}
			ways = distinct(extended)
		}
		all = append(all, ways...)
	}
	return distinct(all)
}

// counted returns what a check for an amount may have added to the account.
func (o opening) counted(check Attempt, amount int64) []int64 {
	switch {
	case amount == 0 || check.end().Before(o.earliest):
		return []int64{0}
	case check.Start.Before(o.latest):
		return []int64{0, amount}
	default:
		return []int64{amount}
	}
}

// byPolicy groups the indexes of accounts by their policy and key.
func byPolicy(accounts []Account) map[Account][]int {
	groups := make(map[Account][]int)
	for i, account := range accounts {
		policy := Account{Policy: account.Policy, Key: account.Key}
		groups[policy] = append(groups[policy], i)
	}
	return groups
}

// withAmount returns a copy of each way for each of the amounts of account i.
func withAmount(ways []vector, i int, amounts []int64) (extended []vector) {
	for _, way := range ways {
		for _, amount := range amounts {
			next := slices.Clone(way)
			next[i] = amount
			extended = append(extended, next)
		}
	}
	return extended
}

func distinct(ways []vector) []vector {
	slices.SortFunc(ways, slices.Compare)
	return slices.CompactFunc(ways, slices.Equal)
}
