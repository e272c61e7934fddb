package custody

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/fallback"
	"github.com/murmurate/murmurate/internal/hotkey"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// OwnerOptions configures an Owner.
type OwnerOptions struct {
	// Table holds the counters. Required.
	Table *limiter.Table
	// Clock is the time by which they count. Required.
	Clock *base.Clock
	// Custody says who has the counters that are not in Table. Nil: Table has them
	// all, for good.
	Custody *Custody
	// Journal keeps durable counters. Nil: durable limits are not decided.
	Journal Journal
	// Share decides while this node may only spend a part of the limits. Nil: it
	// never may.
	Share *fallback.Share
	// Hot is the hot-key cache that this Owner shares with its routers. Nil: there is none.
	Hot *hotkey.Cache
}

// Owner decides the calls whose counters this node has. It knows no router: a
// call that reaches an Owner is never forwarded.
type Owner struct {
	table   *limiter.Table
	clock   *base.Clock
	custody *Custody
	journal Journal
	share   *fallback.Share
	hot     *hotkey.Cache // nil: there are no hot keys
	ledgers *[ledgerStripes]ledger
}

// NewOwner returns an Owner.
func NewOwner(o OwnerOptions) *Owner {
	return &Owner{
		table: o.Table, clock: o.Clock, custody: o.Custody, journal: o.Journal, share: o.Share,
		hot: o.Hot, ledgers: new([ledgerStripes]ledger),
	}
}

// Do decides a call. It returns an *[base.ElsewhereError] if this node has not got the
// counters of its subject, or the table's error, or [base.ErrNotKept] for want of a
// journal; nothing is charged then.
//
// Do does not wait. If kept is not nil, the caller must call it and leave results
// alone until it returns; they are the answer if it returns nil. A call with a
// durable limit is charged only then, so kept can also return the errors of Do.
func (o *Owner) Do(call *limiter.Call, results []limiter.Result) (kept base.Kept, err error) {
	if base.Durable(call) {
		return o.doDurable(call, results)
	}
	now := o.clock.Now()
	partition := ring.Partition(call.Subject.Point())
	switch on, mine, err := o.standing(now, partition, call); {
	case err != nil:
		return nil, err
	case mine:
		return nil, o.share.DoOn(call, results, on)
	}
	err = o.count(now, partition, call, results)
	switch {
	case errors.Is(err, limiter.ErrElsewhere):
		return nil, o.custody.elsewhere(call.Subject)
	case err != nil:
		return nil, err
	}
	if o.custody != nil && o.custody.guard.actsFor(partition) {
		for i := range results {
			results[i].Source = max(results[i].Source, limiter.SourceStandby)
		}
	}
	if o.custody != nil {
		return o.custody.guard.witness(partition, call, results), nil
	}
	return nil, nil
}

// standing says how this node decides call: by its part of the limits (mine), not
// at all (err), or else by the table, to which it applies pending usage first.
func (o *Owner) standing(now limiter.Instant, partition int, call *limiter.Call) (on *fallback.Basis, mine bool, err error) {
	if c := o.custody; c != nil && c.guard != nil && !c.guard.decides(now, partition, call) {
		switch on, mine = c.guard.part(partition, call, now); {
		case mine:
			return on, true, nil
		case c.guard.outdated(partition):
			return on, false, c.elsewhere(call.Subject)
		}
	}
	if o.share != nil && o.table.Has(partition) {
		o.share.Apply(now, call.Subject, o.table, o)
	}
	return on, false, nil
}

// Prefetch is [limiter.Table.Prefetch], if this node has the counters.
func (o *Owner) Prefetch(subject limiter.Subject, tag uint64) {
	if o.Has(subject) {
		o.table.Prefetch(subject, tag)
	}
}

// count has the table decide. Where all sides of a cut together must not exceed the
// limits, that is by the part of those who follow this node.
func (o *Owner) count(now limiter.Instant, partition int, call *limiter.Call, results []limiter.Result) error {
	if call.Conserve && o.custody != nil && call.Op != limiter.Settle {
		if followers, all := o.custody.guard.strength(partition, call, now); followers < all {
			return fallback.DoPart(o.table, now, call, results, followers, all)
		}
	}
	switch {
	case call.Loan.Want > 0 && o.custody != nil && o.custody.guard.actsFor(partition): // who lends nothing
		plain := *call
		plain.Loan.Want = 0
		return o.table.Do(now, &plain, results)
	case o.hot != nil:
		return o.hot.Decide(o.table, now, call, results)
	}
	return o.table.Do(now, call, results)
}

// Has reports whether this node has the counters of subject.
func (o *Owner) Has(subject limiter.Subject) bool {
	return o.custody == nil || o.table.Has(ring.Partition(subject.Point()))
}

// ActingOwner returns the member that decides for subject: owner, or the member that
// acts for it while it is unreachable.
func (o *Owner) ActingOwner(owner string, subject limiter.Subject) string {
	if o.custody == nil {
		return owner
	}
	return o.custody.guard.actorFor(owner, ring.Partition(subject.Point()))
}

// AwaitHandoff waits until the counters of subject have arrived from a member or are
// known to be elsewhere, and reports whether that happened by the deadline.
func (o *Owner) AwaitHandoff(ctx context.Context, deadline time.Time, subject limiter.Subject, from string) bool {
	return o.custody.arrival(ctx, deadline, subject, from)
}

// Replicated returns a function that waits until the standby has what call has
// charged, or nil if there is nothing to wait for.
func (o *Owner) Replicated(call *limiter.Call) base.Kept {
	if o.custody == nil {
		return nil
	}
	return o.custody.guard.witness(ring.Partition(call.Subject.Point()), call, nil)
}
