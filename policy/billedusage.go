package policy

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// BilledKeepUsage is the default keep_usage of a policy whose periods are billed. It covers a yearly invoice.
const BilledKeepUsage = 400 * 24 * time.Hour

// BillsPeriods reports whether l has closed periods that stand for money.
func BillsPeriods(l limiter.Limit) bool {
	return l.Durable && l.Billed() && l.Calendar != limiter.Lifetime
}

// KeepUsage returns the keep_usage of p, or its default. forms is the LimitSummary.Forms of p.
func KeepUsage(p *Policy, forms []limiter.Limit) time.Duration {
	if p.KeepUsage == 0 && slices.ContainsFunc(forms, BillsPeriods) {
		return BilledKeepUsage
	}
	return p.KeepUsage
}
