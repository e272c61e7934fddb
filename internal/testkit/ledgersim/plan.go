package ledgersim

import "slices"

// changePlan changes the limits of a customer's later checks. The ledger sees tiers and overrides only as counts.
func (b *business) changePlan(c *customer) {
	inForce := c.key.allowance().Count
	count := b.anyCount()
	switch {
	case c.planCount != 0:
		b.setCount(c, "an override's end", c.planCount)
		c.planCount = 0
	case b.oneIn(6):
		renamed := &b.amend(c, "a rename").charges[0]
		renamed.Limit.Name += "x"
		renamed.Tag = renamed.Limit.Tag()
	case c.key.spills() && b.oneIn(6):
		b.amend(c, "a top-up").charges[1].Limit.Count += count
	case b.oneIn(3):
		c.planCount = inForce
		b.setCount(c, "an override", inForce+count)
	case count > inForce:
		b.setCount(c, "an upgrade", count)
	default:
		b.setCount(c, "a downgrade", count)
	}
}

func (b *business) setCount(c *customer, change string, count int64) {
	c.steps++
	b.amend(c, change).allowance().Count = count
}

// amend gives the customer a copy of its key, for the caller to change. Earlier purchases keep theirs.
func (b *business) amend(c *customer, change string) *key {
	b.tracef("%s has %s", c.key.name(), change)
	c.key = c.key.clone()
	c.changes[c.key] = change
	return c.key
}

func (k *key) clone() *key {
	k = new(*k)
	k.charges = slices.Clone(k.charges)
	for i := range k.charges {
		k.charges[i].Limit = new(*k.charges[i].Limit)
	}
	return k
}

// moveBillingDay changes the billing day between two checks. The first makes sure that the ledger has the
// open period, and the second tells it the day that later adjustments need.
func (b *business) moveBillingDay(c *customer) {
	before := c.key
	to := b.anyBillingDay()
	if int(to) == before.allowance().Anchor {
		return
	}
	if b.buyInCalm(c) {
		b.amend(c, "a new billing day").allowance().Anchor = int(to)
		if b.buyInCalm(c) {
			c.books.MoveBillingDay(b.wall(), to)
			c.movedUntil = c.books.PeriodAt(b.wall()).End
		} else {
			c.key = before
		}
	}
	b.auditRows()
}
