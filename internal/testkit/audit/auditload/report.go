package auditload

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

// Report is the result of an audit.
type Report struct {
	// Problems is empty if all is well. The first line of each is a summary.
	Problems []string
	// Keys, Doubtful and Wrong count by policy: all keys, those with more than one possible value,
	// and those whose usage the books cannot explain.
	Keys, Doubtful, Wrong map[string]int
	// Outcomes counts the requests.
	Outcomes map[audit.Outcome]int
}

func (r Report) String() string {
	text := fmt.Sprint("requests: ", r.Outcomes)
	for _, policy := range slices.Sorted(maps.Keys(r.Keys)) {
		text += fmt.Sprintf("; %s: %d of %d keys wrong, %d in doubt", policy, r.Wrong[policy], r.Keys[policy], r.Doubtful[policy])
	}
	return text
}

// Audit compares every key's usage with the books. The callers must be stopped. Shares report
// their usage in the background, so Audit tries again for as long as within.
func (c *Callers) Audit(within time.Duration) Report {
	deadline := time.Now().Add(within)
	for {
		began := time.Now()
		report := c.auditOnce()
		period := SharedMinutes.period
		periodBegan := time.Now().Add(c.options.Skew).Truncate(period)
		samePeriod := periodBegan.Before(began.Add(-c.options.Skew))
		final := !began.Before(deadline) && (samePeriod || began.Sub(deadline) > period)
		if len(report.Problems) == 0 || final {
			report.Problems = append(report.Problems, c.problems...)
			return report
		}
		time.Sleep(time.Second)
	}
}

func (c *Callers) auditOnce() Report {
	report := Report{Keys: map[string]int{}, Doubtful: map[string]int{}, Wrong: map[string]int{}, Outcomes: maps.Clone(c.outcomes)}
	if c.outcomes[audit.Acknowledged] == 0 {
		report.Problems = append(report.Problems, "no owner has acknowledged any request")
	}
	now := time.Now()
	reported := make(audit.Amounts)
	var mu sync.Mutex
	inParallel(fewWorkers, c.books.Accounts(), func(account audit.Account) {
		lastDigit := int(account.Key[len(account.Key)-1])
		r := c.post(lastDigit, "/v1/peek", selecting(account))
		least, most := c.books.Bounds(now, account)
		mu.Lock()
		defer mu.Unlock()
		report.Keys[account.Policy]++
		if least != most {
			report.Doubtful[account.Policy]++
		}
		if !r.fromOwner() || len(r.Limits) != 1 {
			report.Problems = append(report.Problems, fmt.Sprintf("%v: no owner reports its usage %s", account, r.attempt.Note))
			return
		}
		reported[account] = r.Limits[0].Used + r.Limits[0].Excess
	})
	for _, difference := range c.books.Compare(now, reported) {
		report.Problems = append(report.Problems, difference.String())
		for _, account := range difference.Accounts {
			report.Wrong[account.Policy]++
		}
	}
	return report
}
