package cluster

import (
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/cluster/driver"
	"github.com/murmurate/murmurate/internal/cluster/hotkey"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// Journal stores the durable counters of an [Owner] on disk. It must be safe for concurrent use.
//
// Deprecated: Set murmurate.Options.DataDir.
type Journal interface {
	// Keep ensures that the count on disk is at least w.Used. It returns nil if that is so
	// already, and otherwise a function that waits for the write. count is the limit's, which
	// bounds how much may be reserved in advance.
	Keep(id limiter.CounterID, w limiter.Window, count int64) (kept Kept)
	// Lower replaces the count on disk with the result of read, after a reset or a refund. No
	// Keep runs between the read and the write.
	Lower(id limiter.CounterID, read func() limiter.Window, count int64) (kept Kept)
	// LowerSoon is Lower without a wait, and may write later. An Owner does not call it.
	LowerSoon(id limiter.CounterID, read func() limiter.Window, count int64)
	// In lists the counters of a partition that are on disk.
	In(partition int) []limiter.CounterID
	// Forget deletes counters that another node now stores. It may do so later.
	Forget(ids []limiter.CounterID)
}

// Kept waits at most the given time for a call or a write to complete, usually on the disk or at the
// standby. It returns an error if that does not happen.
//
// Deprecated: Set murmurate.Options.DataDir.
type Kept = func(within time.Duration) error

// HotKeys turns on the caches that answer frequent checks without asking the key's owner. The
// zero value has both off.
//
// Deprecated: Use NoTokenLeases and NoDeniedCache in murmurate.Options.
type HotKeys struct {
	// Leases borrows tokens from token buckets ([limiter.SourceLease]).
	Leases bool
	// Denials repeats recent denials ([limiter.SourceDeniedCache]).
	Denials bool
}

func (h HotKeys) cache() *hotkey.Cache {
	if h == (HotKeys{}) {
		return nil
	}
	return hotkey.New(hotkey.Options{NoLoans: !h.Leases, NoDenials: !h.Denials})
}

// OwnerOptions configures an Owner.
//
// Deprecated: Use murmurate.Options.
type OwnerOptions struct {
	// Table holds the counters. Required.
	Table *limiter.Table
	// Clock is the node's clock. Required.
	Clock *Clock
	// Custody knows the owners of the counters that are not in Table. Nil: Table has all counters.
	Custody *Custody
	// Journal stores the durable counters. If it is nil, calls with a durable limit fail. It is
	// ignored if Custody is set: the Owner then uses CustodyOptions.Journal.
	Journal Journal
	// Share decides while this node may spend only a fraction of the limits. Nil: such calls fail.
	Share *Share
	// HotKeys configures the caches that this Owner shares with its Routers.
	HotKeys HotKeys
}

// Owner decides the calls whose counters this node has. It has no router, so it never forwards a call.
//
// Deprecated: Use murmurate.Start, and the node's Check and CheckAll.
type Owner struct {
	impl *driver.Owner
	// clock, hot and share are shared with this Owner's Routers.
	clock *clustertypes.Clock
	hot   *hotkey.Cache
	share *Share
}

// NewOwner returns an Owner.
//
// Deprecated: Use murmurate.Start, and the node's Check and CheckAll.
func NewOwner(o OwnerOptions) *Owner {
	clock := o.Clock.impl()
	hot := o.HotKeys.cache()
	options := driver.OwnerOptions{Table: o.Table, Clock: clock, Driver: o.Custody.impl(), Share: o.Share.impl(), Hot: hot}
	if o.Custody == nil {
		options.Ledger = startLedger(ledger.Options{Table: o.Table, Alone: true}, o.Journal, o.Clock)
	}
	impl := driver.NewOwner(options)
	return &Owner{impl: impl, clock: clock, hot: hot, share: o.Share}
}

// Do decides a call. It returns an *[ElsewhereError] if this node may not decide the subject, or the
// table's error. It returns [ErrNotKept] if a durable or conserved limit cannot be decided safely, for
// example without a journal or a majority. Nothing is charged after these errors.
//
// Do does not wait. If kept is not nil, the caller must call it and leave results
// alone until it returns; they are the answer if it returns nil. A call with a
// durable limit is charged only then, so kept can also return the errors of Do.
func (o *Owner) Do(call *limiter.Call, results []limiter.Result) (kept Kept, err error) {
	return o.impl.Do(call, results)
}

// Prefetch is [limiter.Table.Prefetch], if this node has the counters.
func (o *Owner) Prefetch(subject limiter.Subject, tag uint64) { o.impl.Prefetch(subject, tag) }
