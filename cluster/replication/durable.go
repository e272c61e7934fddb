package replication

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// isOrdinary reports whether a charge is counted only in memory, and not by the ledger.
func isOrdinary(c limiter.Charge) bool { return !ledger.IsDurable(c) }

// doDurable is Do for a call with a durable limit. The ledger decides it.
func (o *Owner) doDurable(call *limiter.Call, results []limiter.Result) (cluster.Kept, error) {
	mixed := slices.ContainsFunc(call.Charges, isOrdinary)
	acting := false
	if d := o.driver; d != nil {
		p := d.scale.partitionOf(call.Subject)
		decision, err := o.authorize(d.published.Load(), p, ownership.Durable, d.system.Now(), call)
		if err != nil {
			return nil, err
		}
		acting = decision.Acting
		d.ensureOpen(o.table, p)
	}

	// Every outcome passes through conclude, whether it is known at once or after the write.
	conclude := func(err error) error {
		if errors.Is(err, limiter.ErrElsewhere) {
			return o.handedOffError()
		}
		markActing(acting, results)
		return err
	}

	stored, err := o.askLedger(call, results)
	if stored == nil {
		return nil, conclude(err)
	}

	// The ledger's write covers only the durable limits. The call's other limits may still have to be
	// settled, or confirmed by the replicas.
	hasSecondStep := mixed && (call.Op == limiter.Settle || needsConfirmation(call))
	if !hasSecondStep {
		return func(within time.Duration) error { return conclude(stored(within)) }, nil
	}

	own := limiter.CloneCall(call) // the caller may reuse call once Do returns
	return func(within time.Duration) error {
		deadline := time.Now().Add(within)
		if err := stored(within); err != nil {
			return conclude(err)
		}
		if own.Op == limiter.Settle {
			return conclude(o.settleRest(own, results))
		}
		return conclude(o.confirmRest(own, results, deadline))
	}, nil
}

// askLedger has the ledger decide call.
func (o *Owner) askLedger(call *limiter.Call, results []limiter.Result) (stored cluster.Kept, err error) {
	d := o.driver
	if d == nil || !ledger.AdjustsOrdinary(call) {
		return o.ledger.Do(call, results)
	}

	// The ordinary counters go to the replicas before the record does. A standby that had only
	// the record would take the next attempt for a repeat, and the adjustment would be lost.
	err = errClosed
	d.update(func() {
		stored, err = o.ledger.Do(call, results)
		d.replicator.flushLocked(ownership.Primary)
	})
	return stored, err
}

// settleRest settles the limits of call that are not durable. It runs after the durable ones are stored,
// because it cannot be rolled back. If it fails, a repeat of the settlement completes it.
func (o *Owner) settleRest(call *limiter.Call, results []limiter.Result) error {
	rest := *call
	rest.Charges = slices.DeleteFunc(slices.Clone(call.Charges), ledger.IsDurable)
	restResults := make([]limiter.Result, len(rest.Charges))
	if err := o.table.Do(o.system.Now(), &rest, restResults); err != nil {
		// The cause is not wrapped, because it would tell the caller that nothing has changed.
		return fmt.Errorf("%w: only the durable limits are settled: %s", cluster.ErrInDoubt, err.Error())
	}

	for i, c := range call.Charges {
		if !ledger.IsDurable(c) {
			restResults[0].Repeated = results[i].Repeated // the table may have lost its record in a crash
			results[i] = restResults[0]
			restResults = restResults[1:]
		}
	}
	return nil
}

// confirmRest waits until the replicas have the slots and conserved units that a durable call has taken.
func (o *Owner) confirmRest(call *limiter.Call, results []limiter.Result, deadline time.Time) error {
	d := o.driver
	if d == nil || !charged(call, results) {
		return nil
	}

	var confirmed cluster.Kept
	err := errClosed
	d.update(func() {
		err = nil
		if !d.authorityLocked().IsVoter() {
			// The node was removed while it waited for the disk. It has no replicas left to ask, which
			// must not count as a confirmation.
			err = errNoQuorum
		}
		d.replicator.flushLocked(ownership.Primary)
		confirmed = d.confirmer.requestLocked(ownership.Primary, d.scale.partitionOf(call.Subject), ownership.Durable).kept()
	})

	if err == nil && confirmed != nil {
		err = confirmed(time.Until(deadline))
	}
	if err != nil && call.Conserve {
		return fmt.Errorf("%w: the standby has not confirmed the conserved limits", cluster.ErrInDoubt)
	}

	// Admit a call whose slot is unconfirmed. The slot is forgotten only if this node also crashes.
	return nil
}

// estimateDurable answers a peek of durable limits with the highest counts that this node knows.
func (d *Driver) estimateDurable(call *limiter.Call, results []limiter.Result) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	p := ring.Partition(call.Subject.Point())
	if d.published.Load() == nil {
		return d.elsewhere(nil, p, call, ownership.Decision{})
	}

	d.holdings.catchUpLocked(p)
	t := d.holdings.scopes[ownership.Primary]
	hasOnlyOrdinary := d.disk.store == nil && !d.holdings.hasEntries(p) // as a mirror does
	if hasOnlyOrdinary || (t.in[p] == nowhere && !t.partitions[p].hasStray) {
		return d.cannotDecide()
	}
	if err := t.copyTable(p).Look(d.system.Now(), call, results); err != nil {
		return err
	}

	// A replica's durable counts are in the ledger, which can know of more usage than the table.
	d.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
		for i, c := range call.Charges {
			r := &results[i]
			w := m.Estimate(now, c.ID(call.Subject))
			if w.Used == 0 {
				continue
			}
			r.Remaining = min(r.Remaining, max(c.Limit.Count-w.Used, 0))
			r.Excess = max(r.Excess, w.Used-c.Limit.Count)
			r.ResetAfter = time.Duration(w.End - now.Wall)
		}
	})
	return nil
}
