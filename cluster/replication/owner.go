package replication

import (
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/ring"
)

// OwnerOptions configures an Owner.
type OwnerOptions struct {
	// Table holds the counters. Required.
	Table *limiter.Table
	// Clock supplies the time for the counters. Required without a Driver, which has its own.
	Clock *cluster.Clock
	// Driver determines which partitions this node may decide. If it is nil, the node always owns every
	// partition.
	Driver *Driver
	// Ledger keeps the durable counters of an Owner without a Driver. If both are nil, calls with a
	// durable limit fail.
	Ledger *ledger.Runner
	// Share decides calls while this node may spend only a fraction of each limit. If it is nil, those
	// calls fail.
	Share *share.Share
	// Hot is the hot-key cache that this Owner shares with its routers. Nil: there is none.
	Hot *hotkey.Cache
}

// Owner decides the calls whose counters this node has. It knows no router: a
// call that reaches an Owner is never forwarded.
type Owner struct {
	table  *limiter.Table
	system cluster.System
	driver *Driver
	ledger *ledger.Runner
	share  *share.Share
	hot    *hotkey.Cache // nil: there are no hot keys
	turns  cluster.ProgramTurns
}

// NewOwner returns an Owner.
func NewOwner(o OwnerOptions) *Owner {
	owner := &Owner{
		table:  o.Table,
		system: cluster.NewSystem(o.Clock),
		driver: o.Driver,
		ledger: o.Ledger,
		share:  o.Share,
		hot:    o.Hot,
	}

	if d := o.Driver; d != nil {
		owner.system = d.system
		owner.ledger = d.o.Ledger
		d.update(func() { d.escrow.setShareLocked(o.Share) })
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

	d.turbulence.setWait(limiter.PeerPatience(deadline))
	if deadline > 0 {
		d.update(func() {
			d.timing.Deadline = deadline
			if d.machine != nil {
				d.postLocked(ownership.Deadline(deadline))
			}
			d.noteTimeoutLocked()
		})
	}
}

// Do decides a call. It returns an *[cluster.ElsewhereError] if this node may not, or the
// table's error, or [cluster.ErrNotKept] if a conserved or durable limit cannot be decided
// safely; nothing is charged then.
//
// Do does not wait. If kept is not nil, the caller must call it and leave results
// alone until it returns; they are the answer if it returns nil. kept can also return
// the errors of Do, and [cluster.ErrInDoubt].
func (o *Owner) Do(call *limiter.Call, results []limiter.Result) (kept cluster.Kept, err error) {
	// Every call that charges a counter passes authorize, or the fast path below, which is its
	// answer computed in advance. The paths differ only in what must not change meanwhile:
	//
	//   - A plain call holds no lock. The table refuses it if its partition has just been closed.
	//   - A confirmed call holds the driver's lock, to keep the replicas and the escrow fixed.
	//   - A durable call holds the ledger's lock, under which the ledger checks the authority again.
	//
	// An estimate charges nothing and may read a stale copy, so it needs no authority. Nor does
	// a node without a driver, which owns every partition.
	if d := o.driver; d != nil && mayLower(call) {
		before := d.published.Load()
		d.noteLoweredKey(call)
		d.noteLowering(before, call.Subject)
		defer func() {
			// The node may have become the owner meanwhile.
			if after := d.published.Load(); after != before {
				d.noteLoweredKey(call)
				d.noteLowering(after, call.Subject)
			}
		}()
		if o.share != nil {
			o.share.ForgetDenials(call) // those of an earlier owner
		}
	}

	if call.Op == limiter.Execute {
		return o.execute(call, results)
	}
	if cluster.Durable(call) {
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
func (o *Owner) execute(call *limiter.Call, results []limiter.Result) (kept cluster.Kept, err error) {
	_, err = o.doInMemory(call, results)
	if err != nil || call.Program.Status != keyspace.Busy {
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
func (o *Owner) doInMemory(call *limiter.Call, results []limiter.Result) (kept cluster.Kept, err error) {
	now := o.system.Now()
	d := o.driver
	if d == nil {
		return nil, o.count(o.table, now, call, results)
	}

	confirmed := needsConfirmation(call)
	// Before exactUntil, authorize would let a plain call use the whole limit in any open partition.
	if !confirmed && now.Mono < d.exactUntil.Load() {
		err = o.count(o.table, now, call, results)
		if err == nil || !errors.Is(err, limiter.ErrElsewhere) {
			return nil, err
		}
		// The partition is closed: another node owns it, or its backlog has yet to run.
	}

	r := d.published.Load()
	p := d.scale.partitionOf(call.Subject)
	switch {
	case r != nil && call.Purpose == limiter.ForEstimate:
		return nil, d.estimate(p, call, results)
	case r != nil && confirmed:
		return o.doConfirmed(p, call, results)
	}

	decision, err := o.authorize(r, p, ownership.Available, now, call)
	if err != nil {
		return nil, err
	}
	if decision.Pooled {
		return nil, o.spendPool(r, p, &decision, call, results)
	}

	d.ensureOpen(r.owned[decision.Scope], p)
	return nil, o.decide(r, &decision, now, call, results)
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

// decide decides a call that authorize has allowed with the mode Full.
func (o *Owner) decide(r *routing, decision *ownership.Decision, now limiter.Instant, call *limiter.Call, results []limiter.Result) (err error) {
	table := r.owned[decision.Scope]
	part := fraction(decision.Part)
	awaitsMerge := decision.UsesShare || (decision.Incomplete && call.Conserve)
	reduced := decision.Part < ownership.Whole || decision.UsedUpAt != 0

	switch {
	case call.Purpose == limiter.ForReconcile && awaitsMerge:
		// A merge keeps only the higher count, so usage that is charged before it could be lost. The
		// sender keeps the usage pending.
		return o.driver.cannotDecide()
	case decision.UsesShare && (o.share == nil || call.Tentative):
		return o.driver.cannotDecide()
	case decision.UsesShare && o.driver.turbulence.awaitsCounts(r, decision, call):
		return o.driver.tryAgain()
	case decision.UsesShare && call.Op == limiter.Execute:
		return o.driver.cannotDecide() // the calling node uses its own copy
	case decision.UsesShare && call.Unpooled:
		return o.driver.cannotDecide() // the calling node applies its failure mode
	case decision.UsesShare:
		// The partition has a gap, and a down member may still have its counts. Admit only a share,
		// and no more than this copy has left.
		left := make([]limiter.Result, len(results))
		err = table.Look(now, call, left)
		if err == nil {
			err = o.share.Spend(call, results, part, left)
		}
	case call.Conserve && call.Op != limiter.Settle && reduced:
		// Part of the limit is reserved as the escrow of down members, or the count was lost and is
		// assumed to have been used up.
		left := usedUp(part.Reduced(call), decision.UsedUpAt, now)
		err = share.Decide(table, now, call, results, part, left)
	case decision.Acting && call.Loan.Want > 0:
		// This node stands in for a down member, and a token loan could outlast that.
		plain := *call
		plain.Loan.Want = 0
		err = o.count(table, now, &plain, results)
	default:
		err = o.count(table, now, call, results)
	}

	if errors.Is(err, limiter.ErrElsewhere) {
		return o.handedOffError()
	}
	markActing(decision.Acting, results)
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

// markActing names the standby as the source of results, if this node stands in for a down member.
func markActing(acting bool, results []limiter.Result) {
	if !acting {
		return
	}
	for i := range results {
		results[i].Source = max(results[i].Source, limiter.SourceStandby)
	}
}

// fraction returns f in lowest terms, so that a bucket's period is not stretched more than necessary.
func fraction(f ownership.Fraction) share.Fraction {
	divisor := gcd(int(f), int(ownership.Whole))
	return share.Fraction{K: int(f) / divisor, N: int(ownership.Whole) / divisor}
}

// gcd returns the greatest common divisor of a and b.
func gcd(a, b int) int {
	for b != 0 {
		remainder := a % b
		a = b
		b = remainder
	}
	return a
}

// usedUp returns what call's limits have left if they were used up at since. It returns
// nil if since is 0.
func usedUp(call *limiter.Call, since ownership.Time, now limiter.Instant) (left []limiter.Result) {
	if since == 0 {
		return nil
	}
	ago := max(now.Mono-int64(since), 0)
	then := limiter.Instant{Mono: now.Mono - ago, Wall: now.Wall - ago}
	for _, c := range call.Charges {
		left = append(left, c.Limit.UsedUp(then, now, c.Cost))
	}
	return left
}

// doConfirmed decides a call that the replicas must have before it is answered. It holds
// the lock, so that neither the replicas nor the escrow change meanwhile.
func (o *Owner) doConfirmed(p int, call *limiter.Call, results []limiter.Result) (kept cluster.Kept, err error) {
	d := o.driver
	class := classOf(call)
	err = errClosed // unless update runs the function
	d.update(func() {
		d.holdings.catchUpLocked(p)
		r := d.authorityLocked()
		now := o.system.Now()
		var decision ownership.Decision
		decision, err = o.authorize(r, p, class, now, call)
		if err != nil {
			return
		}

		if decision.Mode == ownership.Share {
			copies := d.holdings.scopes[ownership.Primary].copyTable(p)
			err = o.spendEscrow(fraction(decision.Part), copies, call, results)
			return
		}

		err = o.decide(r, &decision, now, call, results)
		if err == nil && charged(call, results) {
			kept = o.confirmChargeLocked(decision.Scope, p, class, call, results)
		}
	})
	return kept, err
}

// needsConfirmation reports whether the replicas should have call before it is answered. That
// applies to conserved limits, and to concurrency slots, which can be held for a long time.
func needsConfirmation(call *limiter.Call) bool {
	return call.Conserve || call.Op.Properties().Occupies
}

// charged reports whether a decided call has taken units or slots. Unlike [cluster.Charged], it
// includes a repeated call, whose first charge the replicas may not have confirmed yet.
func charged(call *limiter.Call, results []limiter.Result) bool {
	if call.Op == limiter.Confirm && !call.Recheck {
		return true
	}
	return call.Op.Properties().Charges && !slices.ContainsFunc(results, cluster.Denied)
}

// spendEscrow decides a conserved call from this node's escrow, less the count in its copy.
func (o *Owner) spendEscrow(escrow share.Fraction, copies *limiter.Table, call *limiter.Call, results []limiter.Result) error {
	left := make([]limiter.Result, len(results))
	if err := copies.Look(o.system.Now(), escrow.Reduced(call), left); err != nil {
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
