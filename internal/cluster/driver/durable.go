package driver

import (
	"errors"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

// Journal stores the durable counters of an [Owner] across restarts. It is safe for concurrent use.
type Journal interface {
	// Keep raises the counter's stored usage to at least w.Used. It returns a function that waits for
	// the write, or nil if none is needed. count is the limit's Count, which determines how much may be
	// reserved in advance.
	Keep(id limiter.CounterID, w limiter.Window, count int64) (kept base.Kept)
	// Lower sets the stored usage to the result of read, after a reset or an unused reservation. No
	// Keep runs between the read and the update.
	Lower(id limiter.CounterID, read func() limiter.Window, count int64) (kept base.Kept)
	// In lists the counters of a partition that are on disk.
	In(partition int) []limiter.CounterID
	// Forget eventually deletes counters that another node now stores.
	Forget(ids []limiter.CounterID)
}

// errNoJournal is returned for a durable call if the owner has no journal.
var errNoJournal = fmt.Errorf("%w: the owner has no data directory", base.ErrNotKept)

// appendWrites appends the waits that are not nil.
func appendWrites(writes []base.Kept, more ...base.Kept) []base.Kept {
	for _, write := range more {
		if write != nil {
			writes = append(writes, write)
		}
	}
	return writes
}

// joinWrites returns a function that waits for all non-nil writes, or nil if there are none.
func joinWrites(writes ...base.Kept) base.Kept {
	pending := appendWrites(nil, writes...)
	if len(pending) == 0 {
		return nil
	}
	return func(within time.Duration) error { return waitAll(pending, time.Now().Add(within)) }
}

// waitAll waits until all writes are on disk. Its error is an ErrNotKept or a redirect.
func waitAll(writes []base.Kept, deadline time.Time) error {
	for _, kept := range writes {
		err := kept(time.Until(deadline))
		if err == nil {
			continue
		}
		if _, redirect := errors.AsType[*base.ElsewhereError](err); redirect || errors.Is(err, base.ErrNotKept) {
			return err
		}
		return fmt.Errorf("%w: %w", base.ErrNotKept, err)
	}
	return nil
}

// history is a Journal that remembers windows from before the clock went back.
// See journal.Counters for its methods.
type history interface {
	WentBack() bool
	Rewind(id limiter.CounterID, table *limiter.Table)
	Resume(id limiter.CounterID, now int64, open func(limiter.Window) bool)
}

// resume puts the remembered windows of call's counters back into the table once
// the clock has reached them again.
func (o *Owner) resume(now limiter.Instant, call *limiter.Call) {
	journal := o.history
	for i := 0; journal != nil && i < len(call.Charges); i++ {
		if c := &call.Charges[i]; c.Limit.Durable {
			id := c.ID(call.Subject)
			journal.Rewind(id, o.table)
			journal.Resume(id, now.Wall, func(w limiter.Window) bool {
				return o.Has(id.Subject) && o.table.Window(id).End <= now.Wall &&
					time.Duration(w.End-now.Wall) <= c.Limit.WindowEnd(now) && o.table.Restore(now, id, w) == nil
			})
		}
	}
}
