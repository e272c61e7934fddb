package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/limiter"
)

// settle settles a purchase with the receipt of any of its admissions.
func (n *node) settle(p *purchase) {
	n.w.count("settlement")
	c := pick(n.w, p.admissions())
	var all []*operation
	var calls []*limiter.Call
	for _, part := range c.parts {
		o := n.newSettlement(p, c, part)
		all = append(all, o)
		calls = append(calls, &o.call)
	}
	p.settlements = append(p.settlements, all)
	var in limiter.Intent
	if len(all) > 1 {
		in = n.newIntent(calls)
	}
	for _, o := range all {
		o.setIntent(in)
		n.sendSettlement(o, func(outcome audit.Outcome) {
			o.finish(outcome)
			if allSucceeded(all) {
				for _, call := range calls {
					n.returnTicket(call)
				}
			}
		})
	}
}

func (n *node) newSettlement(p *purchase, c *check, part *part) *operation {
	stamp := limiter.Stamp{Ticket: n.takeTicket(part.key.subject), CheckedAt: part.call.Stamp.CheckedAt, Recorded: part.claim == nil}
	if p.hasID() {
		stamp.CheckedAt = time.UnixMilli(int64(c.receipt.Lo)).Add(-limiter.ReceiptLife).UnixNano()
	}
	if part.claim != nil {
		stamp.Estimates = slices.Repeat([]int64{p.estimate}, len(part.key.charges))
	}
	o := &operation{attempt: n.newAttempt(), key: part.key}
	o.call = part.key.call(limiter.Settle, p.actual, stamp)
	o.call.Receipt = c.receipt
	o.call.Charged = p.estimate
	return o
}

func (n *node) sendSettlement(o *operation, done func(audit.Outcome)) {
	if !o.call.Stamp.Recorded && n.share.HasReceipt(&o.call) {
		n.postpone(o, done)
		return
	}
	n.route(&o.exchange, func() {
		if o.err != nil && o.key.shares {
			n.postpone(o, done)
		} else {
			done(o.outcome())
		}
	})
}

// postpone leaves a settlement to the share.
func (n *node) postpone(o *operation, done func(audit.Outcome)) {
	n.w.count("settlement by a share")
	if _, err := n.share.Settle(n.Now(), &o.call); err != nil {
		n.w.failf("%s cannot store a settlement: %w", n.Name, err)
	}
	n.syncShare(func(err error) {
		if err != nil {
			done(audit.Unanswered)
		} else {
			done(audit.Shared)
		}
	})
}

func (o *operation) succeeded() bool {
	return o.Outcome == audit.Acknowledged || o.Outcome == audit.Shared
}

func allSucceeded(settlement []*operation) bool {
	return !slices.ContainsFunc(settlement, func(o *operation) bool { return !o.succeeded() })
}
