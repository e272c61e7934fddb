package auditload

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

// BillingOptions configures [Billing].
type BillingOptions struct {
	// Customers are spread over the Regions. About half are billed at their region's Midnight.
	Customers int
	Regions   []Region
	// Fingerprint returns the fingerprint by which a policy's rows name a customer.
	Fingerprint func(policy, customer string) string
	// Nodes and Skew are those of [Options].
	Nodes func() []Node
	Skew  time.Duration
}

// Billing charges customers with different billing days, and judges the lists of their usage.
// Every call has an id and is repeated until it is answered, so each customer's total is certain.
type Billing struct {
	callers       *Callers
	lists         []*list
	subscriptions []*subscription
}

// subscription is one customer's use of one policy.
type subscription struct {
	list       *list
	customer   string
	billingDay int
	// before and after are its periods on each side of the region's midnight.
	before, after period
	// mustBeListed is set if its owner has confirmed usage in the period before.
	mustBeListed bool
}

func (s *subscription) renews() bool { return s.before != s.after }

// account has the usage of both periods together.
func (s *subscription) account() audit.Account {
	return s.list.budget.account(s.list.policy, s.customer)
}

// inNewPeriod returns an account that gets the same charges as total, but is reset at the period's
// end. A call in flight at that time may count in either period. Comparing both accounts shows
// that it counts in exactly one.
func inNewPeriod(total audit.Account) audit.Account {
	total.Limit += " in the new period"
	return total
}

// NewBilling returns customers who have used nothing yet. Each has a plan, and every fifth a budget too.
func NewBilling(o BillingOptions) *Billing {
	b := &Billing{callers: New(Options{Nodes: o.Nodes, Skew: o.Skew})}
	b.callers.hasSoftLimits = true
	for _, region := range o.Regions {
		b.lists = append(b.lists, newPlanList(b.callers, region), newBudgetList(b.callers, region))
	}
	for i := range o.Customers {
		region := i % len(o.Regions)
		inRegion := i / len(o.Regions)
		billingDay := o.Regions[region].Midnight.Day()
		if inRegion%2 == 1 {
			billingDay = 1 + inRegion%31
		}
		lists := []*list{b.lists[2*region]}
		if inRegion%5 == 0 {
			lists = append(lists, b.lists[2*region+1])
		}
		for _, l := range lists {
			customer := fmt.Sprint("customer-", i)
			l.subscriptions[o.Fingerprint(l.policy, customer)] = b.subscribe(l, customer, billingDay)
		}
	}
	return b
}

func (b *Billing) subscribe(l *list, customer string, billingDay int) *subscription {
	s := &subscription{list: l, customer: customer, billingDay: billingDay}
	s.before, s.after = l.region.periods(billingDay)
	if s.renews() {
		end := audit.Attempt{Start: l.region.Midnight, End: l.region.Midnight, Outcome: audit.Acknowledged, Note: "by the period's end"}
		b.callers.books.Reset(end, inNewPeriod(s.account()))
	}
	b.subscriptions = append(b.subscriptions, s)
	return s
}

// Fill gives every customer some usage. The other methods assume that it has returned before any
// region's midnight.
func (b *Billing) Fill() {
	jobs := make(map[*subscription]*job)
	for _, s := range b.subscriptions {
		jobs[s] = b.newJob(s)
	}
	inParallel(manyWorkers, b.subscriptions, func(s *subscription) {
		j := jobs[s]
		if j.oneIn(50) {
			j.maySubtract = true
			j.adjust()
		} else {
			j.check()
		}
		s.mustBeListed = j.acknowledged
	})
}

// Start is like [Callers.Start]. Half of the calls come from a few busy customers.
func (b *Billing) Start(perSecond int) (stop func()) {
	const busy = 200
	random := b.callers.nextRandom()
	return b.callers.start(perSecond, func() *job {
		among := len(b.subscriptions)
		if random.IntN(2) == 0 {
			among = min(among, busy)
		}
		s := b.subscriptions[random.IntN(among)]
		j := b.newJob(s)
		j.wantsReceipt = j.oneIn(2)
		j.adjusts = j.oneIn(10)
		// If the period ended between an addition and its credit, the credit would find nothing to subtract.
		j.maySubtract = !s.renews() || time.Since(s.list.region.Midnight) > b.callers.options.Skew
		return j
	})
}

func (b *Billing) newJob(s *subscription) *job {
	j := &job{callers: b.callers, random: b.callers.nextRandom(), budget: s.list.budget, key: s.customer, billingDay: s.billingDay}
	j.id = fmt.Sprint("call-", b.callers.jobs)
	j.chooseCosts()
	return j
}

// SettleOpen is [Callers.SettleOpen].
func (b *Billing) SettleOpen() int { return b.callers.SettleOpen() }
