package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/limiter"
)

// adjustment has an ID, and its caller repeats it until it succeeds.
type adjustment struct {
	id    limiter.CallID
	units int64
	// key has the count for the call, once surveyed is set.
	key      *key
	surveyed bool
	// latest is the latest survey or attempt.
	latest   *operation
	attempts []*operation
	doneAt   time.Time
}

func (c *customer) isAdjusting() bool {
	return slices.ContainsFunc(c.adjustments, func(a *adjustment) bool { return a.doneAt.IsZero() })
}

// isOpen reports whether the adjustment has yet to succeed, or a repeat is under way.
func (a *adjustment) isOpen() bool {
	return a.doneAt.IsZero() || slices.ContainsFunc(a.attempts, (*operation).inFlight)
}

func (b *business) adjust(c *customer) {
	a := &adjustment{id: limiter.CallID{Hi: b.rand.Uint64()}, key: c.key, units: 1 + b.rand.Int64N(maxCost)}
	switch {
	case b.maySubtract(c) && !b.oneIn(4):
		a.units *= -pick(b.world, []int64{1, 3, 10}) // the largest often gives credits back
		a.surveyed = b.oneIn(3)                      // it then has the count in force, which the row may not have
		c.steps++
	case !c.ownerKnowsCount() || b.oneIn(2):
		return
	}
	c.adjustments = append(c.adjustments, a)
	b.pursue(c, a)
}

// pursue takes the next step of an adjustment whenever none is under way.
func (b *business) pursue(c *customer, a *adjustment) {
	switch {
	case !a.doneAt.IsZero():
		return
	case a.latest != nil && a.latest.inFlight():
	case a.surveyed:
		b.atAnyNode(func(n *node) { n.adjust(c, a) })
	default:
		b.atAnyNode(func(n *node) { n.survey(c, a) })
	}
	b.after(retryPause/2, nil, func() { b.pursue(c, a) })
}

func (b *business) repeatAdjustment(n *node, c *customer) {
	if len(c.adjustments) > 0 && !c.isAdjusting() {
		n.adjust(c, pick(b.world, c.adjustments))
	}
}

// survey asks for the count that last applied, and goes on with the adjustment. If the owner knows no count,
// the caller gives the tier.
func (n *node) survey(c *customer, a *adjustment) {
	question := &limiter.Adjustment{Survey: true, Units: make([]int64, len(a.key.charges))}
	n.sendAdjustment(a, question, func(answer *limiter.Result) {
		a.surveyed = true
		if answer.Limit != limiter.UnknownCount {
			a.key = a.key.clone()
			a.key.allowance().Count = answer.Limit
		}
		n.adjust(c, a)
	})
}

func (n *node) adjust(c *customer, a *adjustment) {
	w := n.w
	change := &limiter.Adjustment{Units: slices.Repeat([]int64{a.units}, len(a.key.charges)), Digest: uint64(a.units)}
	n.sendAdjustment(a, change, func(answer *limiter.Result) {
		switch {
		case answer.Repeated:
			w.count("repeated adjustment")
		case a.units > 0:
			w.count("addition")
		case c.hasPendingUsage():
			w.count("subtraction before a delivery or settlement")
		default:
			w.count("subtraction")
		}
		if a.doneAt.IsZero() {
			a.doneAt = w.wall()
		}
	})
	a.attempts = append(a.attempts, a.latest)
}

// sendAdjustment calls answered with the allowance's result, if the call succeeds.
func (n *node) sendAdjustment(a *adjustment, change *limiter.Adjustment, answered func(*limiter.Result)) {
	o := &operation{attempt: n.newAttempt(), key: a.key}
	o.call = a.key.call(limiter.Adjust, 0, limiter.Stamp{Ticket: n.takeTicket(a.key.subject), CheckedAt: n.Now().Wall, Adjustment: change})
	o.call.ID = a.id
	a.latest = o
	n.route(&o.exchange, func() {
		o.finish(o.outcome())
		if o.Outcome == audit.Acknowledged {
			n.returnTicket(&o.call)
			answered(&o.results[0])
		}
	})
}
