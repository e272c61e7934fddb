package store

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	snapshotName = "murmurate.snapshot"
	// draftSuffix marks a file that is being written. No start uses it.
	draftSuffix = ".new"

	// snapshotBucket has the record staleKey while the directory may hold a snapshot
	// that an earlier start could not remove.
	snapshotBucket Bucket = "snapshot"
	staleKey       string = "stale"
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
// Call it after [Dir.StartLedger] and before any other use of table. It makes the snapshot
// the first checkpoint, so that no start after a crash takes it for current. A snapshot
// that cannot be used is logged and skipped.
func (d *Dir) LoadSnapshot(table *limiter.Table, maxKeys int, identity uint64) (partitions []int) {
	if d.journal == nil {
		return nil
	}
	d.table = table
	d.identity = identity
	d.beginRun()

	path := d.file(snapshotName)
	file, err := d.claimSnapshot(path)
	if file != nil {
		partitions, err = d.readSnapshot(file, maxKeys)
		_ = file.Close() // it was only read
		if err != nil || file.Name() != d.file(checkpointName) {
			_ = os.Remove(file.Name()) // or the next start does
		}
	}
	if err != nil {
		d.log.Error("skipping saved counters; limits that are not durable start from zero", "file", path, "error", err)
	}
	d.checkpoints.inSnapshot = partitions
	return partitions
}

// file returns the path of one of the directory's files.
func (d *Dir) file(name string) string { return filepath.Join(d.path, name) }

// claimSnapshot gives the snapshot another name, and opens it. It returns nil if there is none that may be used.
func (d *Dir) claimSnapshot(path string) (*os.File, error) {
	records, err := d.journal.Bucket(snapshotBucket).All()
	d.stale = err != nil || records[staleKey] != nil
	wasStale := d.stale
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		d.setStale(false)
		return nil, nil
	}

	claimed := d.file(checkpointName)
	if _, err := os.Lstat(claimed); err == nil || wasStale {
		// A stop that has left both files ran out of time, and its snapshot lacks partitions that the checkpoint has.
		claimed = path + draftSuffix
	}
	err = os.Rename(path, claimed)
	if err == nil {
		err = safefile.SyncDir(os.Open, d.path)
	}
	d.setStale(err != nil)
	switch {
	case err != nil:
		return nil, err
	case wasStale:
		_ = os.Remove(claimed) // or the next start does
		return nil, errStale
	}
	return os.Open(claimed) //nolint:gosec // the operator named the directory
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

func (d *Dir) readSnapshot(file *os.File, maxKeys int) (partitions []int, err error) {
	loader := d.newLoader(maxKeys)
	down, err := d.readCounters(file, func(s replication.Saved) error {
		if len(s.State) == 0 {
			return nil
		}
		// Times in a state are relative to the stop. Depositing it as of then makes the
		// downtime count, and works because the table has not seen a later time yet.
		return loader.add(s.At, s.Partition, s.State)
	})
	if err == nil {
		loader.finish(down)
	}
	return loader.partitions, err
}

// readCounters passes each record of a snapshot or checkpoint to use, without the counters that have expired
// or that the journal keeps. The state is valid until use returns, and can be empty.
// down is the age of the file.
func (d *Dir) readCounters(file *os.File, use func(replication.Saved) error) (down time.Duration, err error) {
	r, err := verifySnapshot(file)
	if err != nil {
		return 0, err
	}
	if r.Identity != d.identity {
		return 0, errOtherKey
	}

	now := d.clock.Now()
	down = max(time.Since(time.Unix(0, r.SystemTime)), 0)
	back := time.Unix(0, r.WindowTime).Add(down).Sub(time.Unix(0, now.Wall))
	if !r.isCheckpoint() {
		// A snapshot omits the partitions without counters.
		for p := range ring.Partitions {
			if err := use(replication.Saved{Partition: p, Through: r.WindowTime}); err != nil {
				return 0, err
			}
		}
	}

	var state []byte
	for r.left > 0 {
		s := replication.Saved{Through: r.WindowTime}
		s.Partition, s.State, err = r.next()
		if err != nil {
			return 0, err
		}
		age := down
		if r.isCheckpoint() {
			after, ok := cutPrefix(&s)
			if !ok {
				return 0, errDamaged
			}
			age = max(down-after, 0)
		}
		s.At = limiter.Instant{Mono: now.Mono - int64(age), Wall: now.Wall}

		if len(s.State) > 0 || !r.isCheckpoint() {
			state, err = d.appendUnexpired(state[:0], s, now, back)
			if err != nil {
				return 0, err
			}
			s.State = state
		}
		if err := use(s); err != nil {
			return 0, err
		}
	}

	if back > time.Second {
		d.log.Warn("the clock is earlier than when the counters were saved; their windows may end late", "by", back.Round(time.Second).String())
	}
	return down, nil
}

// appendUnexpired appends the state of s to dst, without the counters that have expired at now or that the
// journal keeps. back is as for setBack.
func (d *Dir) appendUnexpired(dst []byte, s replication.Saved, now limiter.Instant, back time.Duration) ([]byte, error) {
	age := time.Duration(now.Mono - s.At.Mono)
	durable := d.durableIn(s.Partition)
	return limiter.EditCounters(dst, s.State, func(id limiter.CounterID, life *time.Duration, wall *int64) bool {
		if back > 0 {
			setBack(id.Algorithm, life, wall, back, now.Wall)
		}
		return *life >= age && !durable[id]
	})
}

// loader adds saved counters to the directory's table, as far as there is room.
type loader struct {
	dir     *Dir
	maxKeys int
	// before is the table's size at first, and most the size that it may reach.
	before, most int
	dropped      int
	partitions   []int
}

func (d *Dir) newLoader(maxKeys int) *loader {
	before := d.table.Len()
	// A flooded table can exceed maxKeys by half, not counting the durable counters that are loaded
	// already. A lower bound would drop whole partitions, with the counters of every policy.
	most := int(min(int64(before)+min(int64(maxKeys), math.MaxInt32)*3/2, math.MaxInt))
	return &loader{dir: d, maxKeys: maxKeys, before: before, most: most}
}

func (l *loader) add(at limiter.Instant, partition int, state []byte) error {
	table := l.dir.table
	if excess := sizeIfOver(l.most-table.Len(), at, partition, state); excess > 0 {
		l.dropped += excess
		return nil
	}
	if err := deposit(table, at, partition, state); err != nil {
		return err
	}
	l.partitions = append(l.partitions, partition)
	return nil
}

// finish logs the outcome. down is how long ago the counters were saved.
func (l *loader) finish(down time.Duration) {
	d := l.dir
	d.table.Sweep(d.clock.Now(), math.MaxInt) // slots and receipts that lapsed meanwhile
	d.log.Info("restored saved counters", "counters", d.table.Len()-l.before, "downtime", down.Round(time.Millisecond).String())
	if l.dropped > 0 {
		d.log.Warn("some saved counters do not fit limiter.max_keys and start from zero", "counters", l.dropped, "max_keys", l.maxKeys)
	}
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
	case !a.Properties().Fades:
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
	scratch := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1, Partitions: ring.Partitions, Closed: true})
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

// appendOrdinary appends a state of a partition to dst, without what the journal keeps. It appends nothing
// if that leaves nothing.
func (d *Dir) appendOrdinary(dst []byte, now limiter.Instant, partition int, state []byte) ([]byte, error) {
	var durable map[limiter.CounterID]bool
	return limiter.EditCounters(dst, state, func(id limiter.CounterID, _ *time.Duration, wall *int64) bool {
		if !id.Algorithm.Windowed() {
			return true
		}
		if durable == nil {
			durable = d.durableIn(partition)
		}
		// The journal forgets a window when it ends, which is before the table does.
		return *wall > now.Wall && !durable[id]
	})
}

func (d *Dir) headerAt(now limiter.Instant) header {
	return header{Identity: d.identity, SystemTime: time.Now().UnixNano(), WindowTime: now.Wall}
}

// saveSnapshot saves the counters at an orderly stop. Unless that succeeds in full, the checkpoint stays.
func (d *Dir) saveSnapshot(ctx context.Context) error {
	if d.table == nil {
		return nil
	}
	if err := d.writeSnapshot(ctx); err != nil {
		return err
	}
	return d.endRun(ctx)
}

// writeSnapshot writes the table's state, except for what the journal keeps. It
// touches no file if there is none. If the table is too large for ctx's deadline, it
// saves the partitions that it has reached and returns errPartial.
func (d *Dir) writeSnapshot(ctx context.Context) (err error) {
	if d.table.Empty() {
		return nil
	}
	path := d.file(snapshotName)
	now := d.clock.Now()
	h := d.headerAt(now)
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
		state, err = d.appendOrdinary(state[:0], now, p, d.table.Copy(now, p))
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
			w, err = createSnapshot(path, snapshotMagic, h)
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
	if err := safefile.SyncDir(os.Open, d.path); err != nil {
		return err
	}
	d.setStale(false)
	d.log.Info("saved counters for the next start", "file", path)
	return partial
}
