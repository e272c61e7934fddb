package cluster

import (
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/driver"
	"github.com/murmurate/murmurate/internal/cluster/hotkey"
	"github.com/murmurate/murmurate/limiter"
)

// Journal keeps what the durable counters of an [Owner] have counted, so that
// it outlives the process. It is safe for concurrent use.
type Journal interface {
	// Keep sees to it that at least w.Used of the counter is on disk. Nil: it
	// is there already. Otherwise kept waits until it is, at most that long.
	// count is the limit's, which says how much may be reserved ahead.
	Keep(id limiter.CounterID, w limiter.Window, count int64) (kept Kept)
	// Lower makes less of the counter, after a reset or an unused reservation: what
	// is on disk becomes what read returns. No Keep comes in between.
	Lower(id limiter.CounterID, read func() limiter.Window, count int64) (kept Kept)
	// LowerSoon is Lower without a wait, and may write later. An Owner does not call it.
	LowerSoon(id limiter.CounterID, read func() limiter.Window, count int64)
	// In lists the counters of a partition that are on disk.
	In(partition int) []limiter.CounterID
	// Forget takes counters off the disk by and by, which another node keeps now.
	Forget(ids []limiter.CounterID)
}

// Kept waits until something is on disk. Its error says why it is not.
type Kept = func(within time.Duration) error

// HotKeys says how a node spares owners the keys that it asks for again and again. The
// zero value does not.
type HotKeys struct {
	// Leases has it borrow from token buckets ([limiter.SourceLease]).
	Leases bool
	// Denials has it remember denials ([limiter.SourceDeniedCache]).
	Denials bool
}

func (h HotKeys) cache() *hotkey.Cache {
	if h == (HotKeys{}) {
		return nil
	}
	return hotkey.New(hotkey.Options{NoLeases: !h.Leases, NoDenials: !h.Denials})
}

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
	impl *driver.Owner
	// clock, hot and share are shared with this Owner's Routers.
	clock *base.Clock
	hot   *hotkey.Cache
	share *Share
}

// NewOwner returns an Owner.
func NewOwner(o OwnerOptions) *Owner {
	clock, hot := o.Clock.impl(), o.HotKeys.cache()
	impl := driver.NewOwner(driver.OwnerOptions{
		Table: o.Table, Clock: clock, Driver: o.Custody.impl(), Journal: o.Journal, Share: o.Share.impl(), Hot: hot,
	})
	return &Owner{impl: impl, clock: clock, hot: hot, share: o.Share}
}

// Do decides a call. It returns an *[ElsewhereError] if this node has not got the
// counters of its subject, or the table's error, or [ErrNotKept] for want of a
// journal; nothing is charged then.
//
// Do does not wait. If kept is not nil, the caller must call it and leave results
// alone until it returns; they are the answer if it returns nil. A call with a
// durable limit is charged only then, so kept can also return the errors of Do.
func (o *Owner) Do(call *limiter.Call, results []limiter.Result) (kept Kept, err error) {
	return o.impl.Do(call, results)
}

// Prefetch is [limiter.Table.Prefetch], if this node has the counters.
func (o *Owner) Prefetch(subject limiter.Subject, tag uint64) { o.impl.Prefetch(subject, tag) }
