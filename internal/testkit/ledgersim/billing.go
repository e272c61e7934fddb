package ledgersim

import (
	"slices"
	"time"
)

// lookBack is how far in the past the job's ended_since lies. It exceeds the longest time between two jobs.
const lookBack = 6 * week

// billingJob is the job of the billing guide: it bills each final row once, by its ID.
type billingJob struct {
	// suspended is set in a round in which the job does not run.
	suspended bool
	billed    []row
	// final has the rows that any list has called final, as they were then.
	final []row
}

// listNowAndThen reads a list at random times. Some of the lists are the job's.
func (b *business) listNowAndThen() {
	b.atAnyNode(func(n *node) {
		rows, ok := b.list(n)
		if !ok {
			return
		}
		b.watchFinalRows(rows)
		if !b.job.suspended && b.oneIn(2) {
			b.bill(rows)
		}
	})
	b.after(b.upTo(400*time.Millisecond), nil, b.listNowAndThen)
}

// watchFinalRows requires that a list has every row that was ever final, unchanged.
func (b *business) watchFinalRows(rows []listedRow) {
	for _, final := range b.job.final {
		i := slices.IndexFunc(rows, func(r listedRow) bool { return r.id == final.id })
		if i < 0 {
			b.failf("the final row %v of %s is gone", final, final.customer.key.name())
		} else if rows[i].row != final {
			b.failf("the final row %v of %s has changed to %v", final, final.customer.key.name(), rows[i])
		}
	}
	for _, r := range rows {
		if r.final && !slices.Contains(b.job.final, r.row) {
			b.tracef("%s has the final row %v", r.customer.key.name(), r)
			b.job.final = append(b.job.final, r.row)
		}
	}
}

func (b *business) bill(rows []listedRow) {
	for _, r := range rows {
		age := b.wall().Sub(r.End)
		switch {
		case age < 0 || age > lookBack:
		case !r.final:
			b.count("ended row that is not final")
		case slices.ContainsFunc(b.job.billed, func(billed row) bool { return billed.id == r.id }):
			b.count("billed row listed again")
		default:
			b.job.billed = append(b.job.billed, r.row)
			if age > week {
				b.count("row billed a period late")
			}
			if age < time.Hour {
				b.count("row billed in the round of its end")
			}
		}
	}
}
