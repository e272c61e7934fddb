package limiter

import (
	"time"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// Instant is a clock reading in nanoseconds. A counter always uses the clock of the node
// that holds it.
type Instant struct {
	// Mono is monotonic time. Buckets, logs and expiry use it.
	Mono int64
	// Wall is Unix time that follows the wall clock without jumping. Windows use it.
	Wall int64
}

// At returns the Instant whose Mono and Wall are both ns, for tests and simulations.
func At(ns int64) Instant { return Instant{Mono: ns, Wall: ns} }

// Op is the operation of a [Call]. Its values are part of the peer protocol and never change.
type Op uint8

const (
	// Take charges every limit if all of them admit the call.
	Take Op = iota
	// Peek reports whether Take would admit the call, without charging it.
	Peek
	// Reset clears the counters and then acts like Peek. Holds stay open.
	Reset
	// Hold reserves the cost of every limit if all of them admit the call, and returns the
	// same results as Take. Other calls see the units as spent until the hold is confirmed,
	// is canceled or expires.
	Hold
	// Confirm charges the units of a hold without checking the limits again. Its results
	// are allowed and have no Delay, which the Hold has already reported. It charges even
	// if the hold is unknown or has expired, so a counter may exceed its limit; but see
	// [Call.Recheck].
	Confirm
	// Cancel releases the units of a hold and then acts like Peek.
	Cancel
	// Acquire is like Take, but also gives the call's Lease a slot in each [Concurrency]
	// limit. The lease keeps its slots until Release, or for TTL after the last Acquire or
	// Renew. A lease that already has its slots is admitted again with no effect.
	Acquire
	// Renew restarts the TTL of the Lease's slots. If any slot is missing or has expired,
	// nothing is renewed, and that limit denies with a RetryAfter of [Never].
	Renew
	// Release frees the slots of the Lease and then acts like Peek.
	Release
	// Occupy is like Confirm, but also gives the Lease its slots. If the hold is unknown or
	// has expired, a limit without a free slot denies, and the Lease gets no slot in it.
	Occupy
	// Settle replaces the estimated cost of a receipt with the actual Cost. Settling a
	// receipt again has no effect. [Concurrency] limits cannot be settled.
	//
	// A higher cost is charged even if it exceeds the limit, in a bucket up to
	// [TableOptions.MaxDebt]. For a lower cost the difference is refunded, except for units
	// that have since drained, left their window or been reset. The results are allowed,
	// and describe the counters after the change.
	Settle
	// Update runs the call's Counter operations. It is for the daemon's Redis and Envoy
	// listeners, and cannot be used outside this module.
	Update
	// Refund undoes a charge whose result never reached the client. It subtracts each Cost
	// from the newest units of its counter, and frees the slots of the Lease, if any. The
	// caller must exclude units that have since drained or left their window. The results
	// are allowed, and describe the counters after the change.
	Refund
	// Pause denies every Take, Hold and Acquire of the subject for the call's TTL, whatever
	// their limits, and then acts like Peek. It never shortens a pause; a Reset ends one.
	// The denials are Cooling and start no cooldown. Their Remaining and ResetAfter still
	// describe the counters.
	Pause
	// Execute runs the call's Program. It is for the daemon's Redis listener, and cannot be used
	// outside this module.
	Execute
	// Adjust adds to the counters or subtracts from them, as the call's Stamp says. It is for the
	// node's ledger, and cannot be used outside this module.
	Adjust
)

// OfHold reports whether op requires [Call.Hold], unless the call is reconciled.
func (op Op) OfHold() bool { return op.Properties().NeedsHold }

// OfLease reports whether op requires [Call.Lease], the ID of a concurrency lease.
func (op Op) OfLease() bool { return op.Properties().NeedsLease }

// asksAdmission reports whether op is a new request, which the limits may deny.
func (op Op) asksAdmission() bool { return op.Properties().Asks }

// mayCharge reports whether op can add to a counter, at once or when it is confirmed.
func (op Op) mayCharge() bool {
	return op.Properties().Charges || op == Hold || op == Settle || op == Adjust
}

// occupies reports whether op gives concurrency slots to a lease.
func (op Op) occupies() bool { return op.Properties().Occupies }

// Charge is one limit of a [Call] and the cost to charge to it.
type Charge struct {
	// Limit is read-only and never nil.
	Limit *Limit
	// Tag caches Limit.Tag(), so that it need not be computed for each call.
	Tag uint64
	// Cost is the number of units to charge, at least 0. A cost of 0 charges nothing and
	// tests whether a cost of 1 would be admitted. In a [Concurrency] limit any positive
	// cost means one slot; a Take tests whether one is free but does not occupy it.
	Cost int64
	// Cooldown is how long the limit keeps denying after a denial, up to [MaxCooldown].
	// Zero means no cooldown. See [Table.Do].
	Cooldown time.Duration
	// Extend makes each attempt during a cooldown restart it.
	Extend bool
	// Origin says where the limit came from. It must be the same in all charges of a call.
	Origin Origin
	// CooldownOnly makes the charge deny only during its limit's cooldown. It ignores the counter
	// and any pause, and changes nothing, except that a Reset ends the cooldown. It requires a
	// Cooldown, and a Cost of 0.
	CooldownOnly bool
	// LowPriority is set if other calls use the same bucket at the same rate with a larger burst.
	// The charge then sees all that they have taken, which reserves the difference for them.
	// Otherwise a debt beyond the burst means that the limit was lowered, and is capped.
	LowPriority bool
	// Group is for the node's own use. Together with Origin, it identifies the policy or inline
	// limit whose room the counter takes. Zero means that the group is unknown.
	Group uint32
	// Escalation lengthens the cooldowns after the first. It is read-only, may be nil, and
	// requires a Cooldown.
	Escalation *Escalation
}

// unitsToHold returns the number of units that a hold reserves for c.
func (c *Charge) unitsToHold() int64 {
	if c.Limit.Algorithm == Concurrency {
		return min(c.Cost, 1)
	}
	return min(c.Cost, maxSpent)
}

// changesCounter reports whether charging c changes a counter.
func (c *Charge) changesCounter() bool { return c.Cost > 0 && c.Limit.Algorithm != Concurrency }

// occupies reports whether c asks for a concurrency slot.
func (c *Charge) occupies() bool { return c.Cost > 0 && c.Limit.Algorithm == Concurrency }

// Call is one operation on a [Table]: a subject and the limits to charge, all or none. It
// contains neither the key nor the policy. Call is low-level; a node builds calls from an
// application's checks.
type Call struct {
	Op Op
	// Purpose marks the calls that a cluster makes for itself. A Table treats them
	// like any other, except as [ForReconcile] describes.
	Purpose Purpose
	// Tentative is for the node's own use. It marks a Take or Acquire that a tentative Refund with
	// the same TentativeID may take back within its Lapse. Such a call is charged only if its counters
	// are far from their limits. Otherwise it changes nothing, and its results have only Contended set.
	Tentative bool
	Subject   Subject
	Charges   []Charge
	// Hold identifies the hold of a Hold, Confirm, Occupy or Cancel. A reconciled call has none.
	Hold HoldID
	// FinalUpTo is for the node's own use. It tells the table which Tentative charges will no longer
	// be taken back: those whose TentativeID has the same Hi as FinalUpTo, and the same or a lower Lo.
	FinalUpTo TentativeID
	// Lapse is how long a Hold stays open, at most [MaxLapse]. See also Tentative.
	Lapse time.Duration
	// Patient is set if the caller will wait and retry, so a denial starts no cooldown. A
	// cooldown that is already active still denies the call.
	Patient bool
	// Conserve is set if all sides of a network split together must stay within the limits.
	// Otherwise one side may spend the whole limit. Renew and Release do not set it.
	Conserve bool
	// Unpooled is set if only an owner with a majority may decide the call, and not from a share,
	// because the caller has another failure mode. A Table ignores it.
	Unpooled bool
	// Quiet is set if nobody will read [Result.Crossed], so thresholds are left for a later call
	// to report. It is not sent to peers; any Purpose but ForCheck implies it.
	Quiet bool
	// Recheck makes a Confirm or Occupy check the limits again if its hold is unknown or has
	// expired, or if Conserve is set. A denial charges nothing and starts no cooldown. It makes
	// a Peek at a table that forgets fail with ErrFull if a check would.
	Recheck bool
	// Reserve is for the node's own use. It is set in the Take of a caller that waits. If the call's only limit
	// is a token bucket that will have its cost within a few milliseconds, the call may be charged at once,
	// and admitted with a [Result.Delay]. It must not have a Stamp.
	Reserve bool
	// Immediate is set if the caller must not wait for other nodes to end their holds. It is for the
	// node's own use, and is not sent to peers.
	Immediate bool
	// Unawaited is set if no caller is told the outcome, so limits that are not durable need not
	// reach a standby first. A Table ignores it, and it is not sent to peers.
	Unawaited bool
	// Lease identifies the concurrency lease of an Acquire, Occupy, Renew or Release.
	Lease LeaseID
	// TTL is how long the lease keeps its slots without a Renew. Each limit caps it at its
	// Period. Release ignores it. In a Pause it is the pause's length, at most [MaxPause].
	TTL time.Duration
	// Receipt identifies the charge of a Take, Acquire, Confirm or Occupy, so that a Settle
	// with the same Receipt can correct it within [ReceiptLife]. A Hold carries the Receipt
	// of its Confirm. If it is zero, the charge is final.
	Receipt ReceiptID
	// ID makes the call safe to repeat; see [CallID]. If it is zero, every attempt is charged.
	ID CallID
	// Charged is the cost that was originally charged. Only Settle uses it.
	Charged int64
	// Loan borrows or returns tokens. It is ignored unless [Call.Lendable] reports true.
	Loan Loan
	// Counter holds the operations of an Update, which run in order and as one step on the
	// subject's plain counter. Each receives its own result, and has a placeholder in Charges.
	// Other calls have none.
	Counter []keyspace.CounterOp
	// Program is what an Execute runs, and receives its outcome. Charges has one placeholder.
	Program *keyspace.Program
	// Stamp is what a node adds to a call with a durable limit. It may be nil. A Table ignores it.
	Stamp *Stamp
	// TentativeID identifies the request that a Tentative call belongs to.
	TentativeID TentativeID
	// Number lets an owner recognize the repeat of a call whose Purpose is [ForReconcile].
	Number BatchNumber
}

// NewPeek returns a call that evaluates the charges, and changes nothing.
func NewPeek(subject Subject, charges []Charge) Call {
	return Call{Op: Peek, Subject: subject, Charges: charges}
}

// NewEstimate is like [NewPeek], but a replica may answer the call; see [ForEstimate].
func NewEstimate(subject Subject, charges []Charge) Call {
	return Call{Op: Peek, Purpose: ForEstimate, Subject: subject, Charges: charges}
}

// isLate reports whether c completes an earlier call, so that its limits may be out of date.
func (c *Call) isLate() bool { return c.Op.Properties().Corrects || c.Purpose == ForReconcile }

// Job is one call in a batch of independent calls, together with its outcome.
type Job struct {
	Call *Call
	// Results has one element for each charge. It is valid only if Err is nil.
	Results []Result
	// Err is why the call was not decided.
	Err error
}

// MaxCharges is the maximum number of charges in a call.
const MaxCharges = 32

// Purpose says why a node sends a call to another. Its values are part of the peer protocol
// and never change.
type Purpose uint8

const (
	// ForCheck is a call made on behalf of a client.
	ForCheck Purpose = iota
	// ForEstimate is a Peek that a replica may answer, although it can lag.
	ForEstimate
	// ForReconcile charges the owner with what was admitted from a share, or is the
	// Peek that precedes that.
	//
	// Such a Confirm, Occupy, Update or Refund has a [Call.Number], so that a Table charges it only
	// once. The sender must start a later batch of a sequence only when it no longer needs the calls
	// of the earlier ones charged.
	//
	// A repeat is answered as an admission. It is recognized for at least 24 hours, also
	// by a table that has received the partition or a copy of it, unless 1,024 other
	// sequences have charged the partition since.
	ForReconcile
)
