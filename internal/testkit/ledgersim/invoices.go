package ledgersim

import (
	"io"
	"slices"
	"time"
)

const (
	day  = 24 * time.Hour
	week = 7 * day

	rounds        = 2
	customerCount = 3
)

// business is a company that bills its customers by the ledger's rows.
type business struct {
	*world
	customers []*customer
	// founders is the number of hosts that the cluster began with.
	founders int
	// newcomer is a node that has founded a cluster of its own, or nil.
	newcomer *node
	// midnight is the one in the current round. It comes soon after closingAt.
	closingAt time.Duration
	midnight  time.Time
	backups   []backup
	job       billingJob
}

// Invoices plays the run of a seed in which customers are billed. It has two rounds of faults, each
// around a midnight. Days or weeks pass between them, while no call is open. tracer may be nil.
func Invoices(seed uint64, tracer io.Writer) Report {
	w := newWorld(seed, tracer)
	w.began = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	w.skew = w.milliseconds(1, 1, 200)
	b := &business{world: w, founders: pick(w, []int{2, 2, 3, 3, 3, 3, 3, 4})}
	for range customerCount {
		b.addCustomer()
	}
	return w.report(b.playAndAudit)
}

func (b *business) playAndAudit() {
	b.form(b.founders)
	b.listNowAndThen()
	for i := 0; i < rounds && b.Err == nil; i++ {
		b.playRound()
	}
	b.passTime(week + day)
	b.auditBills()
}

func (b *business) playRound() {
	b.moveBillingDay(pick(b.world, b.customers))
	if b.oneIn(3) {
		b.startAlone(pick(b.world, b.customers))
	}
	b.job.suspended = b.oneIn(3)
	b.approachMidnight()
	b.disturb(b.request)
	b.finishCalls()
	b.atAnyNode(func(n *node) { b.backUp(n, b.rand.IntN(partitions)) })
	b.auditRows()
}

// approachMidnight moves the clocks to just before a midnight, at which most often some periods end.
func (b *business) approachMidnight() {
	end := pick(b.world, b.customers).books.PeriodAt(b.wall()).End
	tomorrow := b.wall().Truncate(day).Add(day)
	b.midnight = pick(b.world, []time.Time{end, end, end, tomorrow, end.Add(week)})
	b.passTime(b.midnight.Sub(b.wall()) - time.Minute)
	wait := b.upTo(faultsFor)
	b.closingAt = b.now + wait
	b.after(wait, nil, b.reachMidnight)
}

// reachMidnight skips the rest of the day once the period of each call is certain, except those of hasty
// customers. Shares and receipts stay as they are.
func (b *business) reachMidnight() {
	if b.now < b.closingAt {
		return // the next round has begun
	}
	for _, c := range b.customers {
		isCalling := b.unanswered(c) > 0 || b.hasRecentAdjustment(c)
		if isCalling && b.periodEndsSoon(c) && !c.hasty {
			b.after(20*time.Millisecond, nil, b.reachMidnight)
			return
		}
	}
	b.passTime(max(b.midnight.Sub(b.wall())-b.skew, 0))
}

// passTime moves the wall clocks.
func (b *business) passTime(d time.Duration) {
	b.began = b.began.Add(d)
	b.tracef("it is %s", b.wall().Format("Monday, Jan 2"))
}

// finishCalls waits until the cluster has recovered, and every call is answered and delivered.
func (b *business) finishCalls() {
	b.mend()
	for _, c := range b.customers {
		b.await("an adjustment", func() bool { return !slices.ContainsFunc(c.adjustments, (*adjustment).isOpen) })
	}
	b.await("midnight", func() bool { return b.wall().After(b.midnight) })
	b.mend()
}

// request is the next thing that a customer or an operator does.
func (b *business) request(n *node) {
	c := pick(b.world, b.customers)
	switch dice := b.rand.IntN(100); {
	case dice < 7:
		b.backUp(n, partitionOf(c.key.subject))
	case dice < 12:
		b.restore(n)
	case dice < 14:
		b.repeatAdjustment(n, c)
	case dice < 28 && b.mayChangePlan(c):
		b.changePlan(c)
		if !b.oneIn(3) {
			b.buy(n, c)
		}
	case dice < 41 && b.mayAdjust(c):
		b.adjust(c)
	default:
		b.shop(n, c)
	}
}
