package ledgersim

import (
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// row is a row of a usage list.
type row struct {
	audit.Invoice
	id       ledger.RowID
	customer *customer
	// ofCredits is set in the row of the lifetime quota.
	ofCredits bool
}

// listedRow adds what may differ between two lists of a final row.
type listedRow struct {
	row
	final bool
}

// list is a model of package usage. It returns each customer's rows, the oldest first, unless an owner is missing.
func (b *business) list(n *node) (rows []listedRow, ok bool) {
	if n == b.newcomer {
		return nil, false // a node that is alone refuses
	}
	horizon := b.horizon(n)
	reader := ledger.UsageReader{Scope: scope}
	for p := range partitions {
		owner := n.soleOwner(p)
		if owner == nil {
			return nil, false
		}
		if int(owner.ID) > b.founders {
			b.count("list from a new node")
		}
		reader.Copy(owner.ledger, owner.Now(), p)
		for a := range reader.Accounts {
			for _, period := range a.Periods {
				final := period.End <= horizon && !reader.IsUnsettled(a, &period)
				rows = append(rows, listedRow{b.rowOf(a, &period), final})
			}
		}
	}
	return rows, true
}

func (b *business) rowOf(a *ledger.Account, p *ledger.UsagePeriod) row {
	c := b.customers[a.Fingerprint.Hi]
	period := audit.Period{Start: time.Unix(0, p.Start).UTC(), End: time.Unix(0, p.End).UTC()}
	return row{
		Invoice: audit.Invoice{Period: period, Limit: p.Count, Used: p.Used, Excess: p.Excess()},
		id:      a.RowID(p.End), customer: c, ofCredits: p.End == limiter.LifetimeEnd,
	}
}

// horizon returns a time before which no check is pending, or 0 if a host that may have some does not answer.
func (b *business) horizon(n *node) int64 {
	oldest := n.Now().Wall
	for _, h := range b.hosts {
		if h.lost {
			continue
		}
		if !n.reaches(h.node) {
			return 0
		}
		oldest = min(oldest, h.node.share.OldestPending(h.node.Now()), h.node.ledger.OldestIntent())
	}

	// The product allows for its deadline instead, but the model of the router has none.
	for _, p := range b.purchases {
		if p.isChecking() {
			oldest = min(oldest, p.checks[len(p.checks)-1].Start.UnixNano())
		}
	}
	return oldest - int64(timing.InFlight)
}
