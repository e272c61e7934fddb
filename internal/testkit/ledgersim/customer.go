package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/limiter"
)

// customer has a weekly allowance, which is soft, or hard, or spills to credits.
type customer struct {
	books *audit.Customer
	// hasty is set if it makes calls whose order or period will be in doubt.
	hasty bool
	// key has the limits that are in force.
	key *key
	// planCount is the allowance that returns when an override ends, or 0 if there is none.
	planCount int64
	// changes says how each key differs from the one before, until it has been used.
	changes map[*key]string
	// steps counts the changes of the allowance and the subtractions.
	steps int
	// movedUntil is the end of the period in which the billing day last changed.
	movedUntil time.Time
	// audited is the latest statement that the auditor has accepted.
	audited audit.Statement

	// purchases and adjustments are those since then.
	purchases   []*purchase
	adjustments []*adjustment
}

func (b *business) addCustomer() {
	billingDay := b.anyBillingDay()
	allowance := &limiter.Limit{
		Name: "weekly", Counter: "weekly", Algorithm: limiter.Quota, Durable: true, Count: b.anyCount(),
		Align: limiter.AlignCalendar, Calendar: limiter.Week, Period: week, Anchor: int(billingDay),
	}
	k := &key{subject: limiter.Subject{Hi: uint64(len(b.customers)), Lo: b.rand.Uint64()}, shares: !b.oneIn(3)}
	k.charges = []limiter.Charge{{Limit: allowance, Tag: allowance.Tag(), Group: policyGroup}}
	if b.oneIn(2) {
		allowance.Soft = !b.oneIn(6)
	} else {
		credits := &limiter.Limit{
			Name: "credits", Algorithm: limiter.Quota, Durable: true, Count: 8 * b.anyCount(),
			Align: limiter.AlignCalendar, Calendar: limiter.Lifetime, Period: limiter.MaxPeriod,
		}
		allowance.SpillTo = credits.Name
		b.spillsTo = map[uint64]*limiter.Limit{allowance.Tag(): credits}
		k.charges = append(k.charges, limiter.Charge{Limit: credits, Tag: credits.Tag(), Group: policyGroup})
	}
	contract := audit.Contract{Since: b.wall(), BillingDay: billingDay, Spills: k.spills(), Skew: b.skew}
	c := &customer{books: audit.NewCustomer(contract), hasty: b.oneIn(10), key: k, changes: make(map[*key]string)}
	b.customers = append(b.customers, c)
}

// anyCount returns an allowance that a few calls use up.
func (b *business) anyCount() int64 {
	return 1 + b.rand.Int64N(maxCost*pick(b.world, []int64{1, 2, 4}))
}

func (b *business) anyBillingDay() time.Weekday {
	return pick(b.world, []time.Weekday{time.Monday, time.Thursday, time.Friday})
}

func (k *key) allowance() *limiter.Limit { return k.charges[0].Limit }

func (k *key) spills() bool { return k.allowance().SpillTo != "" }

// placeIn returns the index of the customer's key in a purchase.
func (c *customer) placeIn(p *purchase) int {
	return slices.IndexFunc(p.keys, func(k *key) bool { return k.subject == c.key.subject })
}

// shop makes, repeats or settles a purchase.
func (b *business) shop(n *node, c *customer) {
	if i := slices.IndexFunc(c.purchases, (*purchase).needsRepeat); i >= 0 {
		n.check(c.purchases[i])
		return
	}
	unsettled := slices.DeleteFunc(slices.Clone(c.purchases), func(p *purchase) bool { return !p.needsSettlement() })
	if b.rand.IntN(len(unsettled)+2) >= 2 {
		n.settle(pick(b.world, unsettled))
		return
	}
	b.buy(n, c)
}

func (b *business) buy(n *node, c *customer) {
	if !b.mayBuy(c) {
		return
	}
	p := &purchase{wantsReceipt: !b.oneIn(3), estimate: 1 + b.rand.Int64N(maxCost)}
	if p.wantsReceipt && b.oneIn(5) {
		p.estimate = 0
	}
	if !b.oneIn(5) {
		p.actual = b.rand.Int64N(maxCost)
	}
	if lacksID := b.oneIn(20) || (c.hasty && b.oneIn(2)); !lacksID {
		p.id = limiter.CallID{Hi: b.rand.Uint64(), Lo: uint64(len(b.purchases) + 1)}
	}
	c.join(p)
	if other := pick(b.world, b.customers); other != c && b.oneIn(6) && b.mayBuy(other) {
		other.join(p)
	}
	b.purchases = append(b.purchases, p)
	n.check(p)
}

// join makes a purchase count for the customer.
func (c *customer) join(p *purchase) {
	p.keys = append(p.keys, c.key)
	c.purchases = append(c.purchases, p)
}

// buyInCalm makes a check between two rounds, and reports whether it was admitted.
func (b *business) buyInCalm(c *customer) bool {
	p := b.buyAt(pick(b.world, b.running()).node, c)
	b.mend()
	return p.checks[0].admitted
}

// buyAt begins a check without an ID or a receipt.
func (b *business) buyAt(n *node, c *customer) *purchase {
	p := &purchase{estimate: 1 + b.rand.Int64N(maxCost/2)}
	c.join(p)
	b.purchases = append(b.purchases, p)
	n.update(func() { n.check(p) })
	return p
}

func (p *purchase) isChecking() bool { return slices.ContainsFunc(p.checks, (*check).inFlight) }

func (p *purchase) needsRepeat() bool {
	return p.hasID() && !p.isChecking() && p.checks[len(p.checks)-1].Outcome == audit.Unanswered
}

func (p *purchase) needsSettlement() bool {
	begun := func(settlement []*operation) bool {
		return allSucceeded(settlement) || slices.ContainsFunc(settlement, (*operation).inFlight)
	}
	return p.wantsReceipt && len(p.admissions()) > 0 && !slices.ContainsFunc(p.settlements, begun)
}
