package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

// awaitList returns a list from a cluster that has recovered.
func (b *business) awaitList() (rows []listedRow) {
	const operatorWaits = 5 * time.Second
	began := b.now
	b.await("a list", func() (ok bool) {
		if b.now > began+operatorWaits {
			b.evictReplaced()
		}
		b.atAnyNode(func(n *node) { rows, ok = b.list(n) })
		return ok
	})
	b.watchFinalRows(rows)
	return rows
}

// auditRows tells the auditor of the calls since the last audit, and has it judge all rows, final or not.
func (b *business) auditRows() {
	rows := b.awaitList()
	for _, c := range b.customers {
		var statement audit.Statement
		for _, r := range rows {
			switch {
			case r.customer != c:
			case r.ofCredits:
				statement.Credits = r.Used
			default:
				statement.Invoices = append(statement.Invoices, r.Invoice)
			}
		}
		if statement.Credits > c.audited.Credits {
			b.count("round that spent credits")
		} else if statement.Credits < c.audited.Credits {
			b.count("round that got credits back")
		}
		b.audit(c, statement)
	}
	b.purchases = nil
}

// auditBills runs the job once more after all periods have ended, and has the auditor judge all that it has billed.
func (b *business) auditBills() {
	b.bill(b.awaitList())
	slices.SortStableFunc(b.job.billed, func(x, y row) int { return x.End.Compare(y.End) })
	for _, c := range b.customers {
		statement := audit.Statement{Credits: c.audited.Credits}
		for _, r := range b.job.billed {
			if r.customer == c {
				statement.Invoices = append(statement.Invoices, r.Invoice)
				b.countInvoice(r)
			}
		}
		b.audit(c, statement)
	}
}

func (b *business) countInvoice(r row) {
	b.count("invoice")
	if r.customer.books.IsExact(r.Period) {
		b.count("invoice with one possible value")
	}
	if r.Excess > 0 {
		b.count("invoice with excess")
	}
	if r.Used-r.Excess > r.Limit {
		b.count("invoice with covered usage above its limit")
	}
	if r.End.Sub(r.Start) < week {
		b.count("short period")
	}
}

func (b *business) audit(c *customer, statement audit.Statement) {
	if b.Err != nil {
		return
	}
	for _, p := range c.purchases {
		b.enterPurchase(c, p)
	}
	for _, a := range c.adjustments {
		c.books.Adjust(a.units, a.key.allowance().Count, a.seen()...)
	}
	if err := c.books.Audit(b.wall(), statement); err != nil {
		b.failf("%s (spills: %t): %w", c.key.name(), c.key.spills(), err)
	}
	c.audited = statement
	c.purchases = nil
	c.adjustments = nil
}
