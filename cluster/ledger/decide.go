package ledger

import (
	"errors"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
)

// ErrDiskSuspect means that a call was not decided, because the latest write has failed or is late.
// The caller waits for [Machine.Sync] and tries again. So a broken disk puts few calls in doubt.
var ErrDiskSuspect = errors.New("the disk must finish a write first")

// Decide applies a call that has a durable limit, and fills results. If it returns a Pending, they are
// the answer only once that has finished without an error. After an error of Decide itself, nothing
// has changed; limiter.ErrElsewhere means that this node may not decide the call.
//
// A Settle changes only the durable limits. The caller settles the others afterwards.
func (m *Machine) Decide(now limiter.Instant, call *limiter.Call, results []limiter.Result) (*Pending, error) {
	m.preparePeriods(now, call)
	d, err := m.begin(now, m.partitionOf(call.Subject))
	if err != nil {
		return nil, err
	}
	d.setCall(call, results)
	if m.disk.suspect && d.needsDisk() {
		return nil, ErrDiskSuspect
	}
	switch call.Op {
	case limiter.Take, limiter.Acquire, limiter.Confirm, limiter.Occupy, limiter.Hold, limiter.Peek:
		err = d.check()
	case limiter.Settle:
		err = d.settle()
	case limiter.Refund:
		err = d.refund()
	case limiter.Adjust:
		return d.decideAdjustment()
	case limiter.Reset:
		err = d.reset()
	default:
		err = d.run(d.tableCall(), limiter.AnonymousAttempt)
	}
	if err != nil {
		if invariants.Enabled {
			invariants.Check(len(d.changed) == 0, "draft: a call that fails has changed nothing")
		}
		return nil, err
	}
	d.recordEvents()
	return d.conclude(), nil
}

// conclude publishes the record of a decided call, and returns what its answer must wait for, or nil.
func (d *draft) conclude() *Pending {
	op := d.call.Op
	changed := len(d.changed) > 0
	asksForUnits := op.Properties().Charges || op == limiter.Hold
	denied := asksForUnits && !d.admitted()

	// A repeat changes nothing, but must wait too: the first attempt may not be stored yet.
	waits := op.Properties().Writes
	if denied {
		// The calls that have used up the limit may still be rolled back. This one is then decided again.
		waits = changed || d.hasUnstoredCalls() || d.earlierAttemptMayReturn()
	}
	if changed || waits {
		d.publish()
	}
	if !waits {
		return nil
	}
	c := d.await()
	c.denied = denied && !changed
	return c
}

func (d *draft) admitted() bool { return !slices.ContainsFunc(d.results, cluster.Denied) }

// hasUnstoredCalls reports whether the subject's counts include calls that may yet be rolled back.
func (d *draft) hasUnstoredCalls() bool {
	return slices.ContainsFunc(d.m.waiting[d.h.partition], func(c *Pending) bool {
		return c.isOf(d.call.Subject) && len(c.replaced) > 0
	})
}

// earlierAttemptMayReturn reports whether a failover could lose the rollback of an attempt with the
// call's ID. A denial tells the caller that no attempt counts, so it must wait for that rollback.
func (d *draft) earlierAttemptMayReturn() bool {
	return d.hasID() && d.h.storedUndoneIDs < d.h.undoneIDs
}

// needsDisk reports whether the call is likely to lead to a write. A key that has spent its limit
// gets its denial without one.
func (d *draft) needsDisk() bool {
	switch d.call.Op {
	case limiter.Take, limiter.Acquire, limiter.Hold:
		if d.call.SpillCascades() != nil {
			return true // a look at single limits cannot tell
		}
		err := d.m.options.Table.Look(d.now, d.call, d.results)
		return err == nil && d.admitted()
	default:
		return d.call.Op.Properties().Writes
	}
}

// setCall makes d the record of a call.
func (d *draft) setCall(call *limiter.Call, results []limiter.Result) {
	d.call = call
	d.results = results
	d.stamp = limiter.Stamp{}
	if call.Stamp != nil {
		d.stamp = *call.Stamp
	}
	if d.stamp.CheckedAt == 0 {
		d.stamp.CheckedAt = d.now.Wall
	}
	d.limits = append(d.limits[:0], make([]limiter.DurableChange, len(call.Charges))...)
	for i, c := range d.durableCharges {
		d.limits[i].DurableCounter = counterOf(d.counter(c))
	}
}

// IsDurable reports whether the ledger has the counter of c.
func IsDurable(c limiter.Charge) bool {
	return c.Limit != nil && c.Limit.Durable && c.Limit.Algorithm.Windowed() && !c.CooldownOnly
}

func isOrdinary(c limiter.Charge) bool { return !IsDurable(c) }

// durableCharges yields the call's durable charges with their indexes.
func (d *draft) durableCharges(yield func(int, *limiter.Charge) bool) {
	for i := range d.call.Charges {
		c := &d.call.Charges[i]
		if !IsDurable(*c) {
			continue
		}
		if !yield(i, c) {
			return
		}
	}
}

// tableCall returns a copy of the call for the table, which needs an ID or a receipt only for
// limits that are not durable.
func (d *draft) tableCall() limiter.Call {
	call := *d.call
	hasOrdinaryLimit := slices.ContainsFunc(call.Charges, isOrdinary)
	mustBeExact := call.Conserve || call.Lease != limiter.LeaseID{}
	switch {
	case !hasOrdinaryLimit:
		call.ID = limiter.CallID{}
		call.Receipt = limiter.ReceiptID{}
	case mustBeExact && call.ID == limiter.CallID{}:
		// After a failover, the ID tells whether the table has the call's slots and conserved units.
		call.ID = d.ticketAsCallID()
	}
	return call
}

// run has the table decide call, and adds the counters that change to the record.
func (d *draft) run(call limiter.Call, attempt limiter.Attempt) error {
	if err := d.askTable(&call, attempt); err != nil {
		return err
	}
	d.save()
	return nil
}

// askTable has the table decide call. That fills d.results and d.limits, and changes no entry yet.
func (d *draft) askTable(call *limiter.Call, attempt limiter.Attempt) error {
	if err := d.claimRoom(call.Op, attempt); err != nil {
		return err
	}
	return d.m.options.Table.DoPinned(d.now, call, d.results, attempt, d.limits)
}

func (d *draft) peekCall() limiter.Call {
	return limiter.NewPeek(d.call.Subject, d.call.Charges)
}

// peek fills the results without changing anything.
func (d *draft) peek() error {
	return d.run(d.peekCall(), limiter.AnonymousAttempt)
}

// acknowledge answers a call that has nothing left to do.
func (d *draft) acknowledge() error {
	return d.run(d.peekCall(), limiter.RepeatedAttempt)
}
