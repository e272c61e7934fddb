package replication

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// The reasons why a node cannot read or restore the quotas of a partition.
var (
	errMoving     = errors.New("partitions are changing owner")
	errNoMajority = errors.New("it does not reach a majority of the members")
	errIncomplete = errors.New("a member that may have newer counts is down: start it, or evict it if it is gone for good")
)

// exclusiveTerm returns the partition's term if this node has all its counts and is the only node
// that decides them. Otherwise the error says why not.
func (o *Owner) exclusiveTerm(p int) (term uint64, err error) {
	if o.driver == nil {
		return 0, nil
	}

	r := o.driver.published.Load()
	now := o.driver.now()
	if r == nil {
		return 0, errMoving
	}

	decision := r.Decide(p, ownership.Durable, now)
	switch {
	case decision.Mode == ownership.Full && !decision.Incomplete:
		return decision.Write.Term, nil
	case !r.HasLease(ownership.Primary, now) && decision.Mode != ownership.Full:
		return 0, errNoMajority
	case decision.Mode != ownership.Redirect && r.Role(ownership.Primary, p) == ownership.Owner:
		return 0, errIncomplete
	default:
		return 0, errMoving
	}
}

// open runs the partition's backlog, so that its counters can be used, and returns its
// exclusiveTerm.
func (o *Owner) open(p int) (term uint64, err error) {
	if d := o.driver; d != nil {
		d.mu.Lock()
		closed := d.closed
		behind := len(d.holdings.backlog.work[p]) > 0
		d.mu.Unlock()

		if closed {
			return 0, errClosed
		}
		if behind {
			running := d.update(func() { d.holdings.catchUpLocked(p) })
			if !running {
				return 0, errClosed
			}
		}
	}
	return o.exclusiveTerm(p)
}

// unchanged returns an error unless this node has owned a partition ever since term.
func (o *Owner) unchanged(p int, term uint64) error {
	current, err := o.exclusiveTerm(p)
	if err == nil && current != term {
		return errMoving
	}
	return err
}

// QuotaPartitions lists the partitions for which Export would succeed. If it leaves out a partition
// that this node may own, the error says why.
func (o *Owner) QuotaPartitions() (partitions []int, trouble error) {
	for p := range ring.Partitions {
		if _, err := o.exclusiveTerm(p); err == nil {
			partitions = append(partitions, p)
		} else if !errors.Is(err, errMoving) {
			trouble = err
		}
	}
	return partitions, trouble
}

// ExportTimeout is how long a backup waits for the disks.
const ExportTimeout = time.Second

// Export returns what a backup has of a partition; see [ledger.Machine.Export]. The backup must call
// confirm before it uses the entries.
func (o *Owner) Export(p int) (entries []ledger.Entry, confirm cluster.Kept, err error) {
	term, err := o.open(p)
	if err != nil {
		return nil, nil, err
	}
	stored, err := o.ledger.Commit(func(m *ledger.Machine, now limiter.Instant) (*ledger.Pending, error) {
		entries, err = m.Export(now, p)
		if err != nil {
			return nil, err
		}
		return m.NoteBackup(now, p)
	})
	if err != nil || !o.table.Has(p) { // a handoff closes the partition before it publishes that
		return nil, nil, errMoving
	}
	confirm = func(within time.Duration) error {
		if stored != nil {
			_ = stored(within) // a cluster whose disks are failing needs its backup most
		}
		return o.unchanged(p, term)
	}
	return entries, confirm, nil
}

// byPartition returns the indexes of each partition's entries.
func byPartition(entries []ledger.Entry) map[int][]int {
	indexes := make(map[int][]int)
	for i, e := range entries {
		p := ring.Partition(e.Key.Subject.Point())
		indexes[p] = append(indexes[p], i)
	}
	return indexes
}

// restoreChunk is how many partitions Restore sends to the replicas at a time.
const restoreChunk = 256

// Restore applies [ledger.Machine.Restore] to entries, and waits until the replicas have the result.
// With store it also waits for the disks. raised is valid also after an error.
func (o *Owner) Restore(entries []ledger.Entry, store bool, deadline time.Time) (raised []bool, err error) {
	store = store && o.ledger.Store() != nil
	raised = make([]bool, len(entries))
	indexes := byPartition(entries)
	terms := make(map[int]uint64)
	var writes []cluster.Kept
	for chunk := range slices.Chunk(slices.Sorted(maps.Keys(indexes)), restoreChunk) {
		for _, p := range chunk {
			terms[p], err = o.open(p)
			if err != nil {
				return raised, err
			}
			write, err := o.restorePartition(p, entries, indexes[p], store, raised)
			if err != nil {
				return raised, err
			}
			writes = append(writes, write)
		}

		// Without store, counters can be restored to the table alone, so no record of the ledger
		// carries them to the replicas.
		if d := o.driver; d != nil && !store {
			running := d.update(func() { writes = d.replicateRaisedLocked(writes, chunk) })
			if !running {
				return raised, errClosed
			}
		}
	}

	for _, wait := range writes {
		if wait == nil {
			continue
		}
		if err := wait(time.Until(deadline)); err != nil {
			return raised, err
		}
	}

	// A node that stopped being the owner has asked no replica to confirm, so the waits above prove
	// nothing unless the term is still the same.
	for p, term := range terms {
		if err := o.unchanged(p, term); err != nil {
			return raised, err
		}
	}
	return raised, nil
}

// restorePartition restores the entries at indexes, and sets the same elements of raised.
func (o *Owner) restorePartition(p int, entries []ledger.Entry, indexes []int, store bool, raised []bool) (cluster.Kept, error) {
	own := make([]ledger.Entry, len(indexes))
	for j, i := range indexes {
		own[j] = entries[i]
	}

	ownRaised := make([]bool, len(own))
	write, err := o.ledger.Commit(func(m *ledger.Machine, now limiter.Instant) (*ledger.Pending, error) {
		return m.Restore(now, p, own, store, ownRaised)
	})

	for j, i := range indexes {
		raised[i] = ownRaised[j]
	}
	switch {
	case errors.Is(err, limiter.ErrElsewhere):
		return nil, errMoving
	case err != nil:
		return nil, fmt.Errorf("restoring a quota: %w", err)
	}
	return write, nil
}

// replicateRaisedLocked sends the table's changes to the replicas of partitions. For each partition, it
// appends to writes a function that waits for their confirmation, or nil.
func (d *Driver) replicateRaisedLocked(writes []cluster.Kept, partitions []int) []cluster.Kept {
	d.replicator.flushLocked(ownership.Primary)
	for _, p := range partitions {
		writes = append(writes, d.confirmer.requestLocked(ownership.Primary, p, ownership.Durable).kept())
	}
	return writes
}
