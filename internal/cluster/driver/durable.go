package driver

import (
	"errors"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

// Journal keeps what the durable counters of an [Owner] have counted, so that
// it outlives the process. It is safe for concurrent use.
type Journal interface {
	// Keep sees to it that at least w.Used of the counter is on disk. Nil: it
	// is there already. Otherwise kept waits until it is, at most that long.
	// count is the limit's, which says how much may be reserved ahead.
	Keep(id limiter.CounterID, w limiter.Window, count int64) (kept base.Kept)
	// Lower makes less of the counter, after a reset or an unused reservation: what
	// is on disk becomes what read returns. No Keep comes in between.
	Lower(id limiter.CounterID, read func() limiter.Window, count int64) (kept base.Kept)
	// In lists the counters of a partition that are on disk.
	In(partition int) []limiter.CounterID
	// Forget takes counters off the disk by and by, which another node keeps now.
	Forget(ids []limiter.CounterID)
}

// errNoJournal is the ErrNotKept of an owner that never keeps anything.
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

// all returns a function that waits for those that are not nil, or nil if all are.
func all(writes ...base.Kept) base.Kept {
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
