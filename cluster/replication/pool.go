package replication

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Nodes that reach each other but no quorum pool their shares: one of them counts a key for all.

// decisionFor is Authority.Decide, but without the pool or the provisional group if call cannot use those.
func (o *Owner) decisionFor(r *routing, p int, class ownership.Class, now ownership.Time, call *limiter.Call) ownership.Decision {
	decision := r.Decide(p, class, now)
	if call.Unpooled && decision.Mode == ownership.Full && decision.Scope == ownership.Provisional {
		return r.Fallback(p, class) // the majority may be counting the key too
	}
	if decision.Pooled && (o.share == nil || !poolable(call)) {
		return r.Fallback(p, class)
	}
	return decision
}

// UsesPool reports whether this node would decide call from the pooled shares of its side.
func (o *Owner) UsesPool(call *limiter.Call) bool {
	if o.driver == nil {
		return false
	}
	r := o.driver.published.Load()
	if r == nil {
		return false
	}
	decision := o.decisionFor(r, ring.Partition(call.Subject.Point()), classOf(call), o.driver.now(), call)
	return decision.Mode == ownership.Share && decision.Pooled
}

// poolable reports whether another node's share may decide call. A share's receipts and slots must
// stay on the calling node, which settles and releases them there.
func poolable(call *limiter.Call) bool {
	switch call.Op {
	case limiter.Take, limiter.Peek, limiter.Hold, limiter.Confirm, limiter.Cancel, limiter.Pause:
	default:
		return false
	}
	hasSlots := slices.ContainsFunc(call.Charges, func(c limiter.Charge) bool {
		return c.Limit.Algorithm == limiter.Concurrency
	})
	hasReceipt := call.Receipt != limiter.ReceiptID{}
	return call.Purpose == limiter.ForCheck && !call.Unpooled && !call.Tentative && !hasSlots && !hasReceipt
}

// spendPool decides a call from the shares of this side, but admits no more than a copy has left.
func (o *Owner) spendPool(r *routing, p int, decision *ownership.Decision, call *limiter.Call, results []limiter.Result) error {
	d := o.driver
	if d.turbulence.shouldRetry(r, call) {
		return d.tryAgain()
	}

	var left []limiter.Result
	if decision.HasCopy {
		left = make([]limiter.Result, len(results))
		peek := limiter.NewPeek(call.Subject, call.Charges)
		if err := d.estimate(p, &peek, left); err != nil {
			return err
		}
	}
	return o.share.Spend(call, results, fraction(decision.Part), left)
}
