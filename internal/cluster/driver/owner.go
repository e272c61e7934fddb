package driver

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/base/ops"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/fallback"
	"github.com/murmurate/murmurate/internal/cluster/hotkey"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/internal/keyspace"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// OwnerOptions configures an Owner.
type OwnerOptions struct {
	// Table holds the counters. Required.
	Table *limiter.Table
	// Clock supplies the time for the counters. Required.
	Clock *base.Clock
	// Driver determines which partitions this node may decide. If it is nil, the node always owns every
	// partition.
	Driver *Driver
	// Ledger keeps the durable counters. With a Driver, that one's is used. Nil: calls with a durable limit fail.
	Ledger *ledger.Runner
	// Share decides calls while this node may spend only a fraction of each limit. If it is nil, those
	// calls fail.
	Share *fallback.Share
	// Hot is the hot-key cache that this Owner shares with its routers. Nil: there is none.
	Hot *hotkey.Cache
}

// Owner decides the calls whose counters this node has. It knows no router: a
// call that reaches an Owner is never forwarded.
type Owner struct {
	table  *limiter.Table
	clock  *base.Clock
	driver *Driver
	ledger *ledger.Runner
	share  *fallback.Share
	hot    *hotkey.Cache // nil: there are no hot keys
	turns  keyspace.Turns
}

// NewOwner returns an Owner.
func NewOwner(o OwnerOptions) *Owner {
	owner := &Owner{
		table: o.Table, clock: o.Clock, driver: o.Driver, ledger: o.Ledger, share: o.Share,
		hot: o.Hot,
	}
	if d := o.Driver; d != nil {
		owner.ledger = d.o.Ledger
		d.update(func() { d.owner = owner })
		if o.Share != nil {
			o.Share.Follow(d)
		}
	}
	if owner.ledger == nil {
		owner.ledger, _ = ledger.Start(ledger.Options{Table: o.Table, Alone: true}, nil, o.Clock) // only a disk can fail
	}
	return owner
}

// SetDeadline tells the core how long routers wait for a forwarded call. 0 is the default
// wait, which does not lengthen the lease.
func (o *Owner) SetDeadline(deadline time.Duration) {
	d := o.driver
	if d == nil {
		return
	}
	d.turbulence.wait.Store(int64(latecall.Patience(deadline)))
	if deadline > 0 {
		d.update(func() {
			d.timing.Deadline = deadline
			if d.machine != nil {
				d.post(ownership.Deadline(deadline))
			}
			d.noteTimeout()
		})
	}
}

// Do decides a call. It returns an *[base.ElsewhereError] if this node may not, or the
// table's error, or [base.ErrNotKept] if a conserved or durable limit cannot be decided
// safely; nothing is charged then.
//
// Do does not wait. If kept is not nil, the caller must call it and leave results
// alone until it returns; they are the answer if it returns nil. kept can also return
// the errors of Do, and [base.ErrInDoubt].
func (o *Owner) Do(call *limiter.Call, results []limiter.Result) (kept base.Kept, err error) {
	// Every call that charges a counter passes authorize, or the fast path below, which is its
	// answer computed in advance. The paths differ only in what must not change meanwhile:
	//
	//   - A plain call holds no lock. The table refuses it if its partition has just been closed.
	//   - A confirmed call holds the driver's lock, to keep the replicas and the escrow fixed.
	//   - A durable call holds the ledger's lock, under which the ledger checks the authority again.
	//
	// An estimate charges nothing and may read a stale copy, so it needs no authority. Nor does
	// a node without a driver, which owns every partition.
	if o.driver != nil && mayLower(call) {
		o.driver.noteLowering(call.Subject)
		defer o.driver.noteLowering(call.Subject) // the node may become the owner meanwhile
	}
	if call.Op == limiter.Execute {
		return o.execute(call, results)
	}
	if base.Durable(call) {
		if call.Purpose == limiter.ForEstimate && o.driver != nil {
			return nil, o.driver.estimateDurable(call, results)
		}
		kept, err = o.doDurable(call, results)
	} else {
		kept, err = o.doInMemory(call, results)
		if err == nil && kept == nil && isContended(results) {
			kept = o.reconsider(call, results)
		}
	}
	if err == nil && o.driver != nil && survivesFailover(call) {
		kept = o.driver.awaitReplicas(call, kept)
	}
	return kept, err
}

// execute runs a program. One that is too slow for the table's lock finishes in kept.
func (o *Owner) execute(call *limiter.Call, results []limiter.Result) (kept base.Kept, err error) {
	if _, err = o.doInMemory(call, results); err != nil || call.Program.Status != keyspace.Busy {
		return nil, err
	}
	again := *call
	return func(within time.Duration) error {
		return o.turns.Finish(again.Program, again.Subject.Lo, within, func() error {
			_, err := o.doInMemory(&again, results)
			return err
		})
	}, nil
}

// doInMemory is Do for a call without durable limits.
func (o *Owner) doInMemory(call *limiter.Call, results []limiter.Result) (kept base.Kept, err error) {
	now := o.clock.Now()
	d := o.driver
	if d == nil {
		return nil, o.count(o.table, now, call, results)
	}
	confirmed := needsConfirmation(call)
	// Before exactUntil, authorize would let a plain call use the whole limit in any open partition.
	if !confirmed && now.Mono < d.exactUntil.Load() {
		if err = o.count(o.table, now, call, results); err == nil || !errors.Is(err, limiter.ErrElsewhere) {
			return nil, err
		}
	}
	switch r, p := d.published.Load(), ring.Partition(call.Subject.Point()); {
	case r != nil && call.Purpose == limiter.ForEstimate:
		return nil, d.estimate(p, call, results)
	case r != nil && confirmed:
		return o.doConfirmed(p, call, results)
	default:
		decision, err := o.authorize(r, p, ownership.Available, now, call)
		if err != nil {
			return nil, err
		}
		if decision.Pooled {
			return nil, o.spendPool(p, &decision, call, results)
		}
		d.ensureOpen(r.owned[decision.Scope], p)
		return nil, o.decide(r, &decision, now, call, results)
	}
}

// authorize returns how this node may decide a call of partition p at now, or the error to answer
// it with. Without an error the mode is Full, or Share for a call that may spend escrow or pooled shares.
// r is nil in the client role, and before the first membership view.
func (o *Owner) authorize(r *routing, p int, class ownership.Class, now limiter.Instant, call *limiter.Call) (decision ownership.Decision, err error) {
	d := o.driver
	at := ownership.Time(now.Mono)
	if r == nil {
		return decision, d.elsewhere(nil, p, call, decision)
	}
	decision = o.decisionFor(r, p, class, at, call)
	switch {
	case decision.Mode == ownership.Full:
	case decision.Mode == ownership.Share && decision.Pooled:
	case decision.Mode == ownership.Redirect,
		class == ownership.Available,               // the calling node spends its own share
		class == ownership.Escrowed,                // the usage stays pending and is sent again
		class == ownership.Durable && !r.IsVoter(): // a voter may know the owner
		err = d.elsewhere(r, p, call, decision)
	case d.shouldRetry(call):
		err = d.tryAgain()
	case class == ownership.Conserved && decision.Mode == ownership.Share && o.share != nil:
	case class == ownership.Durable && r.HasLease(ownership.Primary, at):
		err = errCountMissing
	default:
		err = errNoQuorum
	}
	return decision, err
}

// count charges the key's pending fallback usage to table, and then decides call against its full
// limits.
func (o *Owner) count(table *limiter.Table, now limiter.Instant, call *limiter.Call, results []limiter.Result) error {
	if o.share != nil {
		o.share.Apply(now, call.Subject, table)
	}
	if o.hot != nil {
		return o.hot.Decide(table, now, call, results)
	}
	return table.Do(now, call, results)
}

func classOf(call *limiter.Call) ownership.Class {
	switch {
	case base.Durable(call):
		return ownership.Durable
	case call.Conserve && call.Purpose == limiter.ForReconcile:
		return ownership.Escrowed
	case call.Conserve:
		return ownership.Conserved
	}
	return ownership.Available
}

// decide decides a call that authorize has allowed with the mode Full.
func (o *Owner) decide(r *routing, d *ownership.Decision, now limiter.Instant, call *limiter.Call, results []limiter.Result) (err error) {
	table := r.owned[d.Scope]
	part := fraction(d.Part)
	switch {
	case call.Purpose == limiter.ForReconcile && (d.UsesShare || (d.Incomplete && call.Conserve)):
		return o.driver.cannotDecide() // a merge keeps only the higher count
	case d.UsesShare && (o.share == nil || call.Tentative):
		return o.driver.cannotDecide()
	case d.UsesShare && o.driver.shouldRetry(call):
		return o.driver.tryAgain()
	case d.UsesShare && call.Op == limiter.Execute:
		return o.driver.cannotDecide() // the calling node uses its own copy
	case d.UsesShare:
		left := make([]limiter.Result, len(results))
		if err = table.Look(now, call, left); err == nil {
			err = o.share.Spend(call, results, part, left)
		}
	case call.Conserve && call.Op != limiter.Settle && (d.Part < ownership.Whole || d.UsedUpAt != 0):
		err = fallback.Decide(table, now, call, results, part, usedUp(part.Reduced(call), d.UsedUpAt, now))
	case d.Acting && call.Loan.Want > 0: // a loan could outlast this node's turn
		plain := *call
		plain.Loan.Want = 0
		err = o.count(table, now, &plain, results)
	default:
		err = o.count(table, now, call, results)
	}
	if errors.Is(err, limiter.ErrElsewhere) {
		return o.handedOffError()
	}
	markActing(d.Acting, results)
	return err
}

// handedOffError returns the error for a call whose partition was closed, as in a handoff, after
// the call was authorized. In a cluster, it tells the router to retry.
func (o *Owner) handedOffError() error {
	if o.driver == nil {
		return limiter.ErrElsewhere
	}
	return o.driver.tryAgain()
}

func markActing(acting bool, results []limiter.Result) {
	for i := 0; acting && i < len(results); i++ {
		results[i].Source = max(results[i].Source, limiter.SourceStandby)
	}
}

// fraction reduces f, so that a bucket's period is not stretched more than necessary.
func fraction(f ownership.Fraction) fallback.Fraction {
	a := int(f)
	b := int(ownership.Whole)
	for b != 0 {
		a, b = b, a%b
	}
	return fallback.Fraction{K: int(f) / a, N: int(ownership.Whole) / a}
}

// usedUp returns what call's limits have left if they were used up at since. It returns
// nil if since is 0.
func usedUp(call *limiter.Call, since ownership.Time, now limiter.Instant) (left []limiter.Result) {
	if since == 0 {
		return nil
	}
	ago := max(now.Mono-int64(since), 0)
	for _, c := range call.Charges {
		left = append(left, c.Limit.UsedUp(limiter.Instant{Mono: now.Mono - ago, Wall: now.Wall - ago}, now, c.Cost))
	}
	return left
}

// The reasons why a conserved or durable call is not decided.
var (
	errNoQuorum     = fmt.Errorf("%w: the owner has no majority of the members, or has only just regained one", base.ErrNotKept)
	errCountMissing = fmt.Errorf("%w: a member that may have it on disk is unreachable", base.ErrNotKept)
	errClosed       = fmt.Errorf("%w: the owner is shutting down", base.ErrNotKept)
)

// doConfirmed decides a call that the replicas must have before it is answered. It holds
// the lock, so that neither the replicas nor the escrow change meanwhile.
func (o *Owner) doConfirmed(p int, call *limiter.Call, results []limiter.Result) (kept base.Kept, err error) {
	d := o.driver
	class := classOf(call)
	err = errClosed
	d.update(func() {
		d.catchUp(p)
		r := d.authority()
		now := o.clock.Now()
		var decision ownership.Decision
		decision, err = o.authorize(r, p, class, now, call)
		if err != nil {
			return
		}
		if decision.Mode == ownership.Share {
			d.escrowHeld = max(d.escrowHeld, ownership.Time(now.Mono)+call.Lapse)
			err = o.spendEscrow(fraction(decision.Part), d.scopes[ownership.Primary].copyTable(p), call, results)
		} else if err = o.decide(r, &decision, now, call, results); err == nil && charged(call, results) {
			kept = o.confirmCharge(decision.Scope, p, class, call, results)
		}
	})
	return kept, err
}

// needsConfirmation reports whether the replicas should have call before it is answered. That
// applies to conserved limits, and to concurrency slots, which can be held for a long time.
func needsConfirmation(call *limiter.Call) bool {
	return call.Conserve || ops.Of(call.Op).Occupies
}

// charged reports whether a decided call has taken units or slots. Unlike [base.Charged], it
// includes a repeated call, whose first charge the replicas may not have confirmed yet.
func charged(call *limiter.Call, results []limiter.Result) bool {
	if call.Op == limiter.Confirm && !call.Recheck {
		return true
	}
	return ops.Of(call.Op).Charges && !slices.ContainsFunc(results, base.Denied)
}

// spendEscrow decides a conserved call from this node's escrow, less the count in its copy.
func (o *Owner) spendEscrow(escrow fallback.Fraction, copies *limiter.Table, call *limiter.Call, results []limiter.Result) error {
	left := make([]limiter.Result, len(results))
	if err := copies.Look(o.clock.Now(), escrow.Reduced(call), left); err != nil {
		return err
	}
	return o.share.Spend(call, results, escrow, left)
}

// Prefetch is [limiter.Table.Prefetch], if this node has the counters.
func (o *Owner) Prefetch(subject limiter.Subject, tag uint64) {
	if o.Has(subject) {
		o.table.Prefetch(subject, tag)
	}
}

// Has reports whether this node has the counters of subject.
func (o *Owner) Has(subject limiter.Subject) bool {
	return o.driver == nil || o.table.Has(ring.Partition(subject.Point()))
}
