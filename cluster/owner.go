package cluster

import (
	"errors"

	"github.com/murmurate/murmurate/internal/hotkey"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// OwnerOptions configures an Owner.
type OwnerOptions struct {
	// Table holds the counters. Required.
	Table *limiter.Table
	// Clock is the time by which they count. Required.
	Clock *Clock
	// Custody says who has the counters that are not in Table. Nil: Table has them
	// all, for good.
	Custody *Custody
	// Journal keeps durable counters. Nil: durable limits are not decided.
	Journal Journal
	// Share decides while this node may only spend a part of the limits. Nil: it
	// never may.
	Share *Share
	// HotKeys is for the Routers of this Owner, which tells them what others are short of.
	HotKeys HotKeys
}

// Owner decides the calls whose counters this node has. It knows no router: a
// call that reaches an Owner is never forwarded.
type Owner struct {
	table   *limiter.Table
	clock   *Clock
	custody *Custody
	journal Journal
	share   *Share
	hot     *hotkey.Cache // nil: there are no hot keys
}

// NewOwner returns an Owner.
func NewOwner(o OwnerOptions) *Owner {
	return &Owner{table: o.Table, clock: o.Clock, custody: o.Custody, journal: o.Journal, share: o.Share, hot: o.HotKeys.cache()}
}

// Do decides a call. It returns an *[ElsewhereError] if this node has not got the
// counters of its subject, or the table's error, or [ErrNotKept] for want of a
// journal; nothing is charged then.
//
// The answer may be given once kept, if it is not nil, has returned nil: what the call
// has charged must outlive this node. Do itself does not wait.
func (o *Owner) Do(call *limiter.Call, results []limiter.Result) (kept Kept, err error) {
	now := o.clock.Now()
	partition := ring.Partition(call.Subject.Point())
	if c := o.custody; c != nil && c.guard != nil && !c.guard.decides(now, partition, call) {
		on, mine := c.guard.part(partition, call, now)
		switch {
		case mine && durable(call):
			return nil, errNoMandate
		case mine:
			return nil, o.share.part(call, results, on)
		case c.guard.outdated(partition):
			return nil, c.elsewhere(call.Subject)
		}
	}
	if o.share != nil && o.table.Has(partition) {
		o.fold(now, partition, call.Subject)
	}
	keeps := durable(call)
	switch {
	case keeps && o.journal == nil && o.has(call.Subject):
		return nil, errNoJournal
	case keeps && o.custody != nil && (o.custody.doubtful(partition) || o.custody.guard.actsFor(partition)):
		return nil, errDoubt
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
	switch {
	case keeps:
		return o.keep(call, results), nil
	case o.custody != nil:
		return o.custody.guard.witness(partition, call, results), nil
	}
	return nil, nil
}

// Prefetch is [limiter.Table.Prefetch], if this node has the counters.
func (o *Owner) Prefetch(subject limiter.Subject, tag uint64) {
	if o.has(subject) {
		o.table.Prefetch(subject, tag)
	}
}

// count has the table decide. Where all sides of a cut together must not exceed the
// limits, that is by the part of those who follow this node.
func (o *Owner) count(now limiter.Instant, partition int, call *limiter.Call, results []limiter.Result) error {
	if call.Conserve && o.custody != nil && call.Op != limiter.Settle && !durable(call) {
		if followers, all := o.custody.guard.strength(partition, call, now); followers < all {
			return doPart(o.table, now, call, results, followers, all)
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

// has reports whether this node has the counters of subject.
func (o *Owner) has(subject limiter.Subject) bool {
	return o.custody == nil || o.table.Has(ring.Partition(subject.Point()))
}
