package backup

import (
	"cmp"
	"context"
	"math/bits"
	"slices"

	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/ring"
)

const (
	// batchCounts is how many counts are written in one step. Durable checks share the disks
	// with it, so a step must be short compared with cluster.deadline.
	batchCounts = 2048
	// sortCounts is about how many counts are in memory at a time.
	sortCounts = 1 << 18
)

// restoreCounts raises the cluster's counters to those of the file.
//
// A data directory is a B-tree ordered by Subject.Hi, in which a batch in any other order
// would rewrite a page for each count. So each pass over the file sorts one range of that.
func (r *restorer) restoreCounts(ctx context.Context, file *spool, summary backupfile.Summary, progress func()) error {
	limits := r.quotaLimits() // including those of the restored overrides
	r.storage = newStorage(r.manifest.Policies, limits)
	r.report.Warnings = append(r.report.Warnings, unmatchedLimits(r.manifest.Policies, limits)...)
	r.report.Warnings = append(r.report.Warnings, changedKeys(r.manifest.Policies, r.node.Policies())...)
	var sorted []backupfile.Entry
	var failed error
	restoreSorted := func() {
		slices.SortFunc(sorted, func(a, b backupfile.Entry) int { return cmp.Compare(a.ID.Subject.Hi, b.ID.Subject.Hi) })
		if failed == nil && len(sorted) > 0 {
			failed = r.loadReceipts(file, sorted)
		}
		for rest := sorted; len(rest) > 0 && failed == nil; {
			batch := r.firstBatch(rest)
			rest = rest[len(batch):]
			failed = r.restoreBatch(ctx, batch, r.toCurrentResets)
			if failed == nil {
				progress()
			}
		}
		sorted = sorted[:0]
	}
	total := summary.Quotas + 2*summary.Receipts // a receipt takes about twice the memory
	passes := uint64(total+sortCounts-1) / sortCounts
	for pass := uint64(0); pass < passes && failed == nil; pass++ {
		_, err := backupfile.Scan(file.reader(), backupfile.Visitor{Entries: func(counts []backupfile.Entry) {
			for _, c := range counts {
				if due, _ := bits.Mul64(c.ID.Subject.Hi, passes); due == pass && c.IsCount() {
					sorted = append(sorted, c)
				}
			}
			if len(sorted) > sortCounts+sortCounts/8 { // the subjects are not evenly spread
				restoreSorted()
			}
		}})
		if err != nil {
			return err
		}
		restoreSorted()
	}
	return failed
}

// firstBatch returns as many of counts as one step can write with their receipts, and at least one.
func (r *restorer) firstBatch(counts []backupfile.Entry) []backupfile.Entry {
	var receiptBytes int
	for i, c := range counts {
		if i == batchCounts || receiptBytes >= responseBytes {
			return counts[:i]
		}
		receiptBytes += len(r.receipts[c.ID.Subject.Lo])
	}
	return counts
}

// movesToCurrentResets moves the counts of policies that were reset since the backup.
func (r *restorer) movesToCurrentResets() moves {
	index := r.node.Index
	current := index.Resets()
	to := newMoves()
	to.byTag[0] = []uint64{0} // a count without a tag may be of an inline limit, which has no policy
	for _, p := range r.manifest.Policies {
		to.add(index, p.Name, p.Limits, resetOf(&p), current[p.Name])
	}
	return to
}

func (r *restorer) restoreBatch(ctx context.Context, batch []backupfile.Entry, to moves) error {
	now := r.node.Clock.Now().Wall
	size := len(batch)
	batch = slices.DeleteFunc(batch, func(c backupfile.Entry) bool { return r.retention.KeptUntil(toLedger(c), "") <= now })
	raised, err := r.raise(ctx, batch, to)
	if err != nil {
		return err
	}
	tally := &r.report.Quotas
	tally.Expired += int64(size - len(batch))
	tally.Restored += int64(raised)
	tally.Kept += int64(len(batch) - raised)
	return nil
}

// raise sends counts to their owners, and returns how many of them changed a counter.
func (r *restorer) raise(ctx context.Context, counts []backupfile.Entry, to moves) (int, error) {
	raised := make(map[int]bool) // by index in counts, over all attempts
	for _, store := range [...]bool{true, false} {
		err := r.retry(ctx, func() error {
			requests := make(map[string]*request)
			indexes := make(map[string][]int)
			for i, c := range counts {
				if r.storage.stores(c.ID.Tag) != store {
					continue
				}
				name := r.owners[ring.Partition(c.ID.Subject.Point())]
				if requests[name] == nil {
					requests[name] = &request{Op: opRestoreEntries, Store: store}
				}
				for _, e := range toWrite(c, to) {
					requests[name].Data = backupfile.AppendEntry(requests[name].Data, e)
					indexes[name] = append(indexes[name], i)
				}
			}
			r.attachReceipts(requests, counts)
			r.attachSources(requests, counts)
			return r.write(ctx, requests, indexes, raised)
		})
		if err != nil {
			return 0, err
		}
	}
	return len(raised), nil
}

// write sends requests to restore entries. indexes has a number for each of a request's first entries,
// which write adds to changed if that entry has changed the cluster.
func (r *restorer) write(ctx context.Context, requests map[string]*request, indexes map[string][]int, changed map[int]bool) error {
	responses, err := r.askAll(ctx, requests)
	for name, response := range responses {
		for j, i := range indexes[name] {
			if j < len(response.Raised) && response.Raised[j] {
				changed[i] = true
			}
		}
	}
	return err
}

// toWrite returns the counters to raise for a count.
func toWrite(c backupfile.Entry, to moves) []backupfile.Entry {
	if moved := to.apply(c); moved != nil {
		return moved
	}
	return []backupfile.Entry{c}
}
