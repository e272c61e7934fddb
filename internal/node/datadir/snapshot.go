package datadir

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/murmurate/murmurate/internal/base/dirsync"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/limits/nodetable"
	"github.com/murmurate/murmurate/internal/limits/properties/algos"
	"github.com/murmurate/murmurate/journal"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	snapshotName = "murmurate.snapshot"
	// tempSuffix marks a snapshot that is being written or read. No later start uses it.
	tempSuffix = ".tmp"

	// snapshotBucket has the record staleKey while the directory may hold a snapshot
	// that an earlier start could not remove.
	snapshotBucket journal.Bucket = "snapshot"
	staleKey       string         = "stale"
)

var (
	errStale    = errors.New("the node has run since the file was written")
	errOtherKey = errors.New("the file was written with another identity key")
	errPartial  = errors.New("there was time for only some of them")
)

// LoadSnapshot adds the counters that the last orderly stop saved to table, as far as
// maxKeys allows, and returns their partitions. It opens no partition. From then on,
// [Dir.Close] saves table. identity is the node's cluster.Identity.Check.
//
// Call it after [Dir.StartLedger] and before any other use of table. It removes the
// snapshot, so that no start after a crash can undo a reset or a refund. A snapshot
// that cannot be used is logged and skipped.
func (d *Dir) LoadSnapshot(table *limiter.Table, maxKeys int, identity uint64) (partitions []int) {
	if d.journal == nil {
		return nil
	}
	d.table = table
	d.identity = identity
	path := filepath.Join(d.path, snapshotName)
	defer func() { _ = os.Remove(path + tempSuffix) }() // or the next start does
	found, err := d.claimSnapshot(path)
	if found {
		partitions, err = d.readSnapshot(path+tempSuffix, maxKeys)
	}
	if err != nil {
		d.log.Error("skipping saved counters; limits that are not durable start from zero", "file", path, "error", err)
	}
	return partitions
}

// claimSnapshot gives the snapshot its temporary name, and reports whether it may be used.
func (d *Dir) claimSnapshot(path string) (found bool, err error) {
	records, err := d.journal.Bucket(snapshotBucket).All()
	d.stale = err != nil || records[staleKey] != nil
	wasStale := d.stale
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		d.setStale(false)
		return false, nil
	}
	err = os.Rename(path, path+tempSuffix)
	if err == nil {
		err = dirsync.Sync(os.Open, d.path)
	}
	d.setStale(err != nil)
	if err == nil && wasStale {
		err = errStale
	}
	return err == nil, err
}

// setStale updates the staleKey record as soon as the disk accepts a write.
func (d *Dir) setStale(stale bool) {
	var value []byte
	if stale {
		value = []byte{1}
	}
	if stale || d.stale {
		d.journal.Bucket(snapshotBucket).PutSoon(map[string][]byte{staleKey: value})
	}
	d.stale = stale
}

func (d *Dir) readSnapshot(path string, maxKeys int) (partitions []int, err error) {
	file, err := os.Open(path) //nolint:gosec // the operator named the directory
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it was only read
	r, err := verifySnapshot(file)
	if err != nil {
		return nil, err
	}
	if r.Identity != d.identity {
		return nil, errOtherKey
	}
	now := d.clock.Now()
	down := max(time.Since(time.Unix(0, r.SystemTime)), 0)
	back := time.Unix(0, r.WindowTime).Add(down).Sub(time.Unix(0, now.Wall))
	// Times in a state are relative to the stop. Depositing it as of then makes the
	// downtime count, and works because the table has not seen a later time yet.
	stop := limiter.Instant{Mono: now.Mono - int64(down), Wall: now.Wall}
	before := d.table.Len()
	// A flooded table can exceed maxKeys by half, not counting the durable counters that are loaded
	// already. A lower bound would drop whole partitions, with the counters of every policy.
	most := int(min(int64(before)+min(int64(maxKeys), math.MaxInt32)*3/2, math.MaxInt))
	dropped := 0
	var state []byte
	for r.left > 0 {
		p, saved, err := r.next()
		if err != nil {
			return partitions, err
		}
		durable := d.durableIn(p)
		state, err = limiter.EditCounters(state[:0], saved, func(id limiter.CounterID, life *time.Duration, wall *int64) bool {
			if back > 0 {
				setBack(id.Algorithm, life, wall, back, now.Wall)
			}
			return *life >= down && !durable[id]
		})
		if err != nil {
			return partitions, err
		}
		if len(state) == 0 {
			continue
		}
		if excess := sizeIfOver(most-d.table.Len(), stop, p, state); excess > 0 {
			dropped += excess
			continue
		}
		if err := deposit(d.table, stop, p, state); err != nil {
			return partitions, err
		}
		partitions = append(partitions, p)
	}
	d.table.Sweep(now, math.MaxInt) // slots and receipts that lapsed meanwhile
	d.log.Info("restored saved counters", "counters", d.table.Len()-before, "downtime", down.Round(time.Millisecond).String())
	if back > time.Second {
		d.log.Warn("the clock is earlier than when the counters were saved; their windows may end late", "by", back.Round(time.Second).String())
	}
	if dropped > 0 {
		d.log.Warn("some saved counters do not fit limiter.max_keys and start from zero", "counters", dropped, "max_keys", maxKeys)
	}
	return partitions, nil
}

// minWindowDelay is how far the clock may go back without moving any window.
const minWindowDelay = time.Minute

// setBack adapts a window to a clock that is behind the previous run's by back, and now
// shows now. The window keeps its place on the clock if that delays its end by no more
// than the time it had left, or than minWindowDelay. Otherwise it is delayed by just
// that much: a clock that was years off must not lock a key out for years.
// life and wall are as in [limiter.EditCounters].
func setBack(a limiter.Algorithm, life *time.Duration, wall *int64, back time.Duration, now int64) {
	delay := min(back, max(*life, minWindowDelay))
	switch {
	case a.Windowed():
		*wall -= int64(back - delay)
	case !algos.Of(a).Fades:
		return
	case delay < back && time.Duration(*wall-now) > delay:
		// The period is unknown here, so the start cannot be aligned to it. A start
		// in the future holds the count in full until then.
		*wall = now + int64(delay)
	}
	*life += min(delay, math.MaxInt64-*life)
}

// sizeIfOver returns how much of a table's MaxKeys a state takes if that is more than
// room, and otherwise 0.
func sizeIfOver(room int, at limiter.Instant, partition int, state []byte) int {
	if len(state) <= room { // no state takes more places than it has bytes
		return 0
	}
	scratch := nodetable.New(limiter.TableOptions{MaxKeys: 1, Partitions: ring.Partitions, Closed: true})
	if scratch.Deposit(at, partition, state) != nil || scratch.Len() <= room {
		return 0 // the real deposit reports an error
	}
	return scratch.Len()
}

// deposit is Table.Deposit, but leaves a closed partition closed.
func deposit(table *limiter.Table, at limiter.Instant, partition int, state []byte) error {
	if !table.Has(partition) {
		defer table.Close(partition)
	}
	return table.Deposit(at, partition, state)
}

// durableIn returns the untagged IDs of the counters of a partition that the journal keeps.
func (d *Dir) durableIn(partition int) map[limiter.CounterID]bool {
	set := make(map[limiter.CounterID]bool)
	if d.ledger == nil || partition < 0 || partition >= ring.Partitions { // a snapshot can name any
		return set
	}
	d.ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
		for key, value := range m.Entries(partition) {
			if key.Algorithm.Windowed() && value.End > now.Wall {
				set[key.Untagged()] = true
			}
		}
	})
	return set
}

// saveSnapshot writes the table's state, except for what the journal keeps. It
// touches no file if there is none. If the table is too large for ctx's deadline, it
// saves the partitions that it has reached and returns errPartial.
func (d *Dir) saveSnapshot(ctx context.Context) (err error) {
	if d.table == nil || d.table.Empty() {
		return nil
	}
	path := filepath.Join(d.path, snapshotName)
	now := d.clock.Now()
	h := header{Identity: d.identity, SystemTime: time.Now().UnixNano(), WindowTime: now.Wall}
	var w *snapshotWriter
	defer func() {
		if w != nil {
			w.file.Discard()
		}
	}()
	deadline, bounded := ctx.Deadline()
	cutoff := deadline.Add(-time.Until(deadline) / 3) // leaves time to sync
	var partial error
	var state []byte
	for p := range ring.Partitions {
		durable := d.durableIn(p)
		state, err = limiter.EditCounters(state[:0], d.table.Copy(now, p), func(id limiter.CounterID, _ *time.Duration, wall *int64) bool {
			// The journal forgets a window when it ends, which is before the table does.
			ended := id.Algorithm.Windowed() && *wall <= now.Wall
			return !ended && !durable[id]
		})
		if err != nil {
			return err
		}
		if len(state) == 0 {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if w == nil {
			w, err = createSnapshot(path, h)
			if err != nil {
				return err
			}
		} else if bounded && time.Now().After(cutoff) {
			partial = errPartial
			break
		}
		if err := w.add(p, state); err != nil {
			return err
		}
	}
	if w == nil {
		return nil
	}
	if err := w.commit(); err != nil {
		return err
	}
	if err := dirsync.Sync(os.Open, d.path); err != nil {
		return err
	}
	d.setStale(false)
	d.log.Info("saved counters for the next start", "file", path)
	return partial
}
