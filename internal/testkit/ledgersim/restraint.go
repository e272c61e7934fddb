package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

// Customers hold back in two cases. If a call would leave several invoices possible, only hasty ones make it,
// so that the audit stays strict. If the ledger promises no exact figure after a call, they never make it.

const (
	// maxSteps keeps a period within the 16 runs that the ledger stores exactly. A subtraction takes two.
	maxSteps = 7
	// maxPurchases and maxUnanswered bound the auditor's search in one round.
	maxPurchases  = 16
	maxUnanswered = 3
)

func (b *business) mayBuy(c *customer) bool {
	if len(c.purchases) == maxPurchases || b.unanswered(c) >= maxUnanswered {
		return false
	}
	if b.hasRecentAdjustment(c) {
		last := c.adjustments[len(c.adjustments)-1]
		return last.units < 0 && !b.mayHaveEarlierCredits(c) && c.hasty
	}
	return !b.periodEndsSoon(c) || c.hasty
}

func (b *business) mayChangePlan(c *customer) bool {
	returnsToPlan := c.planCount != 0
	if returnsToPlan && !c.ownerKnowsCount() {
		return false
	}
	if c.awaitsSurplus() && !c.hasty {
		return false
	}
	return c.steps < maxSteps && b.unanswered(c) == 0 && !b.hasRecentAdjustment(c)
}

func (b *business) mayAdjust(c *customer) bool {
	if b.hasRecentAdjustment(c) || c.steps >= maxSteps {
		return false
	}
	inDoubt := b.unanswered(c) > 0 || b.periodEndsSoon(c) || c.awaitsSurplus()
	return !inDoubt || c.hasty
}

func (b *business) maySubtract(c *customer) bool {
	if b.wall().Before(c.movedUntil) {
		return false // a period that is emptied may end on either billing day
	}

	// The owner divides a subtraction between earlier credits and this period by what it has at that moment.
	return !b.mayHaveEarlierCredits(c) || (b.unanswered(c) == 0 && !c.hasPendingUsage())
}

// unanswered counts the purchases whose check may yet get a later time than a call that begins now.
func (b *business) unanswered(c *customer) (n int) {
	for _, p := range c.purchases {
		if p.isChecking() || p.needsRepeat() || b.isRecent(p.checks[len(p.checks)-1].lastStep()) {
			n++
		}
	}
	return n
}

// isRecent reports whether a node's clock may not have passed what another showed at the given time.
func (b *business) isRecent(at time.Time) bool { return b.wall().Sub(at) <= b.skew+time.Millisecond }

func (b *business) hasRecentAdjustment(c *customer) bool {
	return c.isAdjusting() || slices.ContainsFunc(c.adjustments, func(a *adjustment) bool { return b.isRecent(a.doneAt) })
}

func (b *business) periodEndsSoon(c *customer) bool {
	return b.now >= b.closingAt && c.books.PeriodAt(b.wall()).End.Equal(b.midnight)
}

// mayHaveEarlierCredits reports whether a call that begins now may find credits that an earlier period has spent.
func (b *business) mayHaveEarlierCredits(c *customer) bool {
	period := c.books.PeriodAt(b.wall())
	hasTwoPeriods := period.Start.Equal(b.midnight) || period.End.Equal(b.midnight)
	return c.key.spills() && (hasTwoPeriods || c.audited.Credits > 0)
}

// ownerKnowsCount reports whether the owner has admitted usage under the count of the latest check. Until
// then, usage under an earlier count would enclose that of a share, and the ledger could not order them.
func (c *customer) ownerKnowsCount() bool {
	countOf := func(p *purchase) int64 { return p.keys[c.placeIn(p)].allowance().Count }
	for _, p := range slices.Backward(c.purchases) {
		if countOf(p) != countOf(c.purchases[len(c.purchases)-1]) {
			return false
		}
		if p.isAtOwner() && p.estimate > 0 {
			return true
		}
	}
	return len(c.purchases) == 0
}

// hasPendingUsage reports whether a delivery, a void or a settlement may still change the owner's counts.
func (c *customer) hasPendingUsage() bool {
	return slices.ContainsFunc(c.purchases, func(p *purchase) bool {
		return !p.isAtOwner() || p.needsSettlement() || p.isSettling()
	})
}

// awaitsSurplus reports whether a settlement is on its way whose time of arrival matters.
func (c *customer) awaitsSurplus() bool {
	return c.key.spills() && slices.ContainsFunc(c.purchases, func(p *purchase) bool { return p.actual > p.estimate && p.isSettling() })
}

func (p *purchase) isSettling() bool {
	return slices.ContainsFunc(slices.Concat(p.settlements...), func(o *operation) bool { return o.Outcome != audit.Acknowledged })
}

// isAtOwner reports whether the owners have admitted the purchase themselves.
func (p *purchase) isAtOwner() bool {
	return slices.ContainsFunc(p.checks, func(c *check) bool { return c.admitted && !c.usesShare() })
}
