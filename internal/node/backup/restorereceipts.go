package backup

import (
	"context"

	"github.com/murmurate/murmurate/internal/backupfile"
	"github.com/murmurate/murmurate/ring"
)

// countID identifies a count as far as a receipt does.
type countID struct {
	lo, tag uint64
	end     int64
}

// restoreEntries restores all of the file but its manifest. The counts go before the receipts, so that
// an interrupted restore cannot refund an estimate that it has not charged.
func (r *restorer) restoreEntries(ctx context.Context, file *spool, quotas int64, progress func()) error {
	r.settled = make(map[countID]int64)
	isOpenReceipt := func(e backupfile.Entry) bool { return toLedger(e).IsOpenReceipt() }
	if err := r.sendAll(ctx, file, opFindSettled, isOpenReceipt, progress); err != nil {
		return err
	}
	if err := r.restoreCounts(ctx, file, quotas, progress); err != nil {
		return err
	}
	isOther := func(e backupfile.Entry) bool { return !e.IsCount() }
	if err := r.sendAll(ctx, file, opRestoreEntries, isOther, progress); err != nil {
		return err
	}
	if r.skippedReceipts {
		r.warn("some receipts and IDs were not restored, because a node runs release 0.3: finish the upgrade and restore again")
	}
	return nil
}

// sendAll sends some entries of the file to their owners, in order.
func (r *restorer) sendAll(ctx context.Context, file *spool, op string, selects func(backupfile.Entry) bool, progress func()) error {
	var batch []backupfile.Entry
	var extraBytes int
	var failed error
	flush := func() {
		if failed == nil && len(batch) > 0 {
			failed = r.retry(ctx, func() error { return r.sendBatch(ctx, op, batch) })
			progress()
		}
		batch = batch[:0]
		extraBytes = 0
	}
	_, err := backupfile.Scan(file.reader(), backupfile.Visitor{Entries: func(entries []backupfile.Entry) {
		now := r.node.Clock.Now().Wall
		for _, e := range entries {
			if e.End > now && selects(e) {
				batch = append(batch, e)
				extraBytes += len(e.Extra)
			}
			if len(batch) == batchCounts || extraBytes >= responseBytes {
				flush()
			}
		}
	}})
	if err != nil {
		return err
	}
	flush()
	return failed
}

func (r *restorer) sendBatch(ctx context.Context, op string, batch []backupfile.Entry) error {
	requests := make(map[string]*request)
	for _, e := range batch {
		name := r.owners[ring.Partition(e.ID.Subject.Point())]
		if r.lacksLedger[name] {
			r.skippedReceipts = true
			continue
		}
		if requests[name] == nil {
			requests[name] = &request{Op: op, Store: true}
		}
		requests[name].Data = backupfile.AppendEntry(requests[name].Data, e)
	}
	responses, err := r.askAll(ctx, requests)
	if err != nil {
		return err
	}
	for _, response := range responses {
		for _, e := range response.Settled {
			r.settled[countID{e.Lo, e.Tag, e.End}] += max(e.Units, 0)
		}
	}
	return nil
}
