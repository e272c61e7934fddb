package replication

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// confirmChargeLocked asks the replicas to confirm a call that the table has charged. It returns a
// function that waits for them, or nil if there is nothing to wait for.
//
// A conserved call that they do not confirm is undone. Any other call stays admitted, because its slot
// is forgotten only if this node also crashes.
func (o *Owner) confirmChargeLocked(scope ownership.Scope, p int, class ownership.Class, call *limiter.Call, results []limiter.Result) cluster.Kept {
	d := o.driver
	d.replicator.flushLocked(scope)
	confirmed := d.confirmer.requestLocked(scope, p, class).kept()
	switch {
	case confirmed == nil:
		return nil
	case call.Conserve && call.Purpose == limiter.ForReconcile:
		// This usage was admitted earlier, so it is not undone. After a failure it is sent again.
		return confirmed
	case !call.Conserve:
		return bestEffort(confirmed)
	}

	write, _, _ := d.authorityLocked().Header(scope, p, class)
	charge := limiter.CloneCall(call)
	at := o.system.Now()
	return func(within time.Duration) error {
		err := confirmed(within)
		if err == nil {
			return nil
		}

		// If the cluster has just changed, another attempt may succeed. But a hold that has ended cannot
		// be confirmed again.
		undone := o.undo(write, charge, results, at)
		if undone && !charge.Op.OfHold() && d.turbulence.recentlyChanged() {
			return d.tryAgain()
		}
		return err
	}
}

// undo takes back a charge that was made at the given time, and reports whether the call can be
// repeated at once. A node that has been removed or has handed the partition off leaves the charge
// alone: the next owner may lack it, and would refund another call's.
func (o *Owner) undo(write ownership.Write, call *limiter.Call, results []limiter.Result, at limiter.Instant) (undone bool) {
	d := o.driver
	if !cluster.Charged(call, results) {
		return true
	}

	d.update(func() {
		if d.machine == nil || !d.authorityLocked().Continues(write, d.self) {
			return
		}
		refund := limiter.Call{Op: limiter.Refund, Subject: call.Subject, ID: call.ID, Lease: call.Lease}
		now := o.system.Now()
		elapsed := time.Duration(now.Wall - at.Wall)
		for i, c := range call.Charges {
			expired := c.Limit.Algorithm != limiter.Concurrency && results[i].ResetAfter <= elapsed
			if expired {
				c.Cost = 0 // a refund would take back the units of a later call
			}
			refund.Charges = append(refund.Charges, c)
		}

		// The table refuses the refund if the partition has been handed off.
		table := d.authorityLocked().owned[write.Scope]
		err := table.Do(now, &refund, make([]limiter.Result, len(results)))
		undone = err == nil
	})
	return undone
}

// bestEffort waits for a confirmation whose failure cannot undo the call.
func bestEffort(confirmed cluster.Kept) cluster.Kept {
	return func(within time.Duration) error {
		_ = confirmed(within)
		return nil
	}
}
