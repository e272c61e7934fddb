package backup

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/ring"
)

// maxKeyReceiptBytes bounds the receipts that go with one count, so that they fit a message.
const maxKeyReceiptBytes = 8 << 20

// restoreEntries restores all of the file but its manifest. The open receipts go first, because an owner
// refunds only a receipt that it has. It then applies that refund to the restored count too.
func (r *restorer) restoreEntries(ctx context.Context, file *spool, summary backupfile.Summary, progress func()) (err error) {
	r.sources, err = r.readSources(file)
	if err != nil {
		return err
	}
	r.toCurrentResets = r.movesToCurrentResets()
	r.report.Receipts, err = r.sendAll(ctx, file, backupfile.Entry.IsOpenReceipt, progress)
	if err != nil {
		return err
	}
	if err := r.restoreDescriptions(ctx, file, progress); err != nil {
		return err
	}
	if err := r.restoreCounts(ctx, file, summary, progress); err != nil {
		return err
	}
	// A backup takes less than an hour, so these include the receipts of all its closed periods.
	closedBy := r.manifest.Created.Add(time.Hour).UnixNano()
	err = r.loadReceiptsWhere(file, func(e backupfile.Entry) bool {
		return e.IsOpenReceipt() && toLedger(e).IsReceiptOfPeriodBefore(closedBy)
	})
	if err != nil {
		return err
	}
	isOther := func(e backupfile.Entry) bool {
		_, isSource := toLedger(e).Source()
		return !e.IsCount() && !e.IsOpenReceipt() && !toLedger(e).IsDescriptions() && !isSource
	}
	_, err = r.sendAll(ctx, file, isOther, progress)
	return err
}

// restoreDescriptions precedes the counts, because the descriptions say how long closed periods are kept.
func (r *restorer) restoreDescriptions(ctx context.Context, file *spool, progress func()) error {
	_, err := r.sendAll(ctx, file, func(saved backupfile.Entry) bool {
		e := toLedger(saved)
		if e.IsDescriptions() {
			r.retention.Include(e)
		}
		return e.IsDescriptions()
	}, progress)
	return err
}

// loadReceipts sets r.receipts for counts. It includes expired receipts, which may have been refunded too.
func (r *restorer) loadReceipts(file *spool, counts []backupfile.Entry) error {
	keys := make([]uint64, len(counts))
	for i, c := range counts {
		keys[i] = c.ID.Subject.Lo
	}
	slices.Sort(keys)
	return r.loadReceiptsWhere(file, func(e backupfile.Entry) bool {
		_, found := slices.BinarySearch(keys, e.ID.Subject.Lo)
		return found
	})
}

func (r *restorer) loadReceiptsWhere(file *spool, selects func(backupfile.Entry) bool) error {
	r.receipts = make(map[uint64][]byte)
	_, err := backupfile.Scan(file.reader(), backupfile.Visitor{Entries: func(entries []backupfile.Entry) {
		for _, e := range entries {
			key := e.ID.Subject.Lo
			goesWithCount := toLedger(e).IsTransfer() || (e.IsOpenReceipt() && len(r.receipts[key]) < maxKeyReceiptBytes)
			if goesWithCount && selects(e) {
				r.receipts[key] = backupfile.AppendEntry(r.receipts[key], r.toCurrentResets.applyToTransfer(e))
			}
		}
	}})
	return err
}

// attachReceipts appends the open receipts of each key in counts to the request for its owner.
func (r *restorer) attachReceipts(requests map[string]*request, counts []backupfile.Entry) {
	attached := make(map[uint64]bool)
	for _, c := range counts {
		key := c.ID.Subject.Lo
		q := requests[r.owners[ring.Partition(c.ID.Subject.Point())]]
		hasCount := c.IsCount() || toLedger(c).IsUsage()
		if hasCount && q != nil && !attached[key] {
			attached[key] = true
			q.Data = append(q.Data, r.receipts[key]...)
		}
	}
}

// sendAll sends some entries of the file to their owners, in order.
func (r *restorer) sendAll(ctx context.Context, file *spool, selects func(backupfile.Entry) bool, progress func()) (backupfile.Tally, error) {
	var tally backupfile.Tally
	var batch []backupfile.Entry
	var extraBytes int
	var failed error
	flush := func() {
		if failed == nil && len(batch) > 0 {
			failed = r.sendBatch(ctx, batch, &tally)
			progress()
		}
		batch = batch[:0]
		extraBytes = 0
	}
	_, err := backupfile.Scan(file.reader(), backupfile.Visitor{Entries: func(entries []backupfile.Entry) {
		now := r.node.Clock.Now().Wall
		for _, e := range entries {
			switch {
			case !selects(e):
			case e.End <= now:
				tally.Expired++
			default:
				batch = append(batch, r.toCurrentResets.applyToTransfer(e))
				extraBytes += len(e.Extra)
			}
			if len(batch) == batchCounts || extraBytes >= responseBytes {
				flush()
			}
		}
	}})
	if err != nil {
		return tally, err
	}
	flush()
	return tally, failed
}

func (r *restorer) sendBatch(ctx context.Context, batch []backupfile.Entry, tally *backupfile.Tally) error {
	added := make(map[int]bool) // by index in batch, over all attempts
	err := r.retry(ctx, func() error {
		requests := make(map[string]*request)
		indexes := make(map[string][]int)
		for i, e := range batch {
			name := r.owners[ring.Partition(e.ID.Subject.Point())]
			if requests[name] == nil {
				requests[name] = &request{Op: opRestoreEntries, Store: true}
			}
			requests[name].Data = backupfile.AppendEntry(requests[name].Data, e)
			indexes[name] = append(indexes[name], i)
		}
		r.attachReceipts(requests, batch)
		r.attachSources(requests, batch)
		return r.write(ctx, requests, indexes, added)
	})
	if err != nil {
		return err
	}
	tally.Restored += int64(len(added))
	tally.Kept += int64(len(batch) - len(added))
	return nil
}
