package auditload

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

// BillingReport is the result of [Billing.Audit].
type BillingReport struct {
	// Problems is empty if all is well.
	Problems []string
	// Rows is the set of all policies' rows.
	Rows map[Row]bool
	// Outcomes counts the requests that charge or settle.
	Outcomes map[audit.Outcome]int

	uncounted                 int64
	final, doubtful           int
	reads, pages, failedPages int
}

func (r BillingReport) String() string {
	return fmt.Sprintf("%d rows, of which %d are final and %d had a call in flight at their end; requests: %v, %d failed open; %d whole lists; %d of %d pages failed",
		len(r.Rows), r.final, r.doubtful, r.Outcomes, r.uncounted, r.reads, r.failedPages, r.pages)
}

// Watch pages through every policy's list again and again, until stop is called. Each list must
// have each row once, and the usage in a final row must never change. [Billing.Audit] reports the
// problems.
func (b *Billing) Watch() (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	for _, l := range b.lists {
		running.Go(func() {
			for !stopped.Load() {
				if _, err := l.read("all", 50*time.Millisecond); err != nil {
					b.callers.complain("%v", err)
					return
				}
			}
		})
	}
	return func() {
		stopped.Store(true)
		running.Wait()
	}
}

// Audit compares every row with the books, and requires those of ended periods to be final. The
// calls and Watch must be stopped, and all receipts settled. Shares report their usage in the
// background, so Audit tries again for as long as within.
func (b *Billing) Audit(within time.Duration) BillingReport {
	deadline := time.Now().Add(within)
	for {
		report := BillingReport{Rows: make(map[Row]bool), Outcomes: maps.Clone(b.callers.outcomes)}
		report.uncounted = b.callers.uncounted.Load()
		isLastTry := time.Now().After(deadline)
		for _, l := range b.lists {
			if err := l.audit(&report); err != nil {
				b.callers.complain("%v", err)
			}
		}
		if len(report.Problems) == 0 || isLastTry {
			report.Problems = slices.Concat(b.callers.problems, report.Problems)
			return report
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// audit adds the list to a report. It returns an error for a problem that waiting does not excuse.
func (l *list) audit(report *BillingReport) error {
	rows, allErr := l.read("all", 0)
	previous, previousErr := l.read("previous", 0)
	if err := errors.Join(allErr, previousErr); err != nil {
		return err
	}
	report.reads += l.reads
	report.pages += l.pages
	report.failedPages += l.failedPages
	report.final += len(l.final)

	ended := make(map[rowID]Row)
	for id, row := range rows {
		report.Rows[row] = true
		if id.period == id.after {
			continue
		}
		ended[id] = row
		if !row.Final {
			report.Problems = append(report.Problems, fmt.Sprintf("%v is not final: %+v", id.account(), row))
		}
	}
	if !maps.Equal(previous, ended) {
		report.Problems = append(report.Problems, fmt.Sprintf("%s: the %d previous rows differ from the %d that have ended", l.policy, len(previous), len(ended)))
	}

	books := &l.callers.books
	now := time.Now()
	reported := make(audit.Amounts)
	for _, s := range l.subscriptions {
		total := s.account()
		current := rows[rowID{s, s.after}].Used
		reported[total] = ended[rowID{s, s.before}].Used + current
		if !s.renews() {
			continue
		}
		reported[inNewPeriod(total)] = current
		if least, most := books.Bounds(now, inNewPeriod(total)); least != most {
			report.doubtful++
		}
	}
	for _, difference := range books.Compare(now, reported) {
		report.Problems = append(report.Problems, difference.String())
	}
	return nil
}
