package store

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/ring"
)

const (
	// checkpointName has the node's counters as of its last checkpoint.
	checkpointName = "murmurate.checkpoint"
	// unmergedName has those of [Counters.UnmergedCounters]. It outlasts an orderly stop.
	unmergedName = "murmurate.unmerged"
	// runningName is an empty file that exists from a start until an orderly stop. The checkpoint is valid only
	// beside it. Releases up to 0.7 delete this name at each start, so a checkpoint does not outlive a rollback,
	// during which nothing keeps it current.
	runningName = snapshotName + ".tmp"
)

const (
	// checkpointInterval is the usual pause between two checkpoints.
	checkpointInterval = time.Minute
	// A checkpoint is followed by a pause of at least pauseFactor times its duration, as long as the
	// oldest change that is in no checkpoint stays younger than maxCheckpointAge.
	pauseFactor      = 20
	maxCheckpointAge = 4 * time.Minute
	// arrivalPause is how long no counters must have arrived before they are saved ahead of the interval.
	arrivalPause = 2 * time.Second
)

// Counters are the ordinary counters of a node. [replication.Driver] describes the methods.
type Counters interface {
	Unsaved() bool
	Arrived() <-chan struct{}
	Checkpoint(partition int) replication.Saved
	UnmergedCounters(yield func(replication.Saved) bool)
}

// checkpoints is what a Dir knows of its checkpoint.
type checkpoints struct {
	// crashed is set if the last run did not save all its counters when it ended.
	crashed bool
	// inSnapshot are the partitions that LoadSnapshot has loaded.
	inSnapshot []int
	// counters is nil before LoadCheckpoint.
	counters Counters
}

// tableCounters are those of a node that is alone.
type tableCounters struct{ dir *Dir }

func (c tableCounters) Unsaved() bool                               { return c.dir.table.Unsaved() }
func (tableCounters) Arrived() <-chan struct{}                      { return nil }
func (tableCounters) UnmergedCounters(func(replication.Saved) bool) {}

func (c tableCounters) Checkpoint(partition int) replication.Saved {
	now := c.dir.clock.Now()
	return replication.Saved{Partition: partition, State: c.dir.table.Checkpoint(now, partition), At: now, Through: now.Wall}
}

// beginRun finds out how the last run has ended, and marks the directory as in use. It needs no free space.
func (d *Dir) beginRun() {
	for _, name := range [...]string{snapshotName, checkpointName, unmergedName} {
		_ = os.Remove(d.file(name + draftSuffix)) // a crash has left it
	}

	// A file with content is a snapshot that an earlier release was reading or writing.
	info, err := os.Lstat(d.file(runningName))
	d.checkpoints.crashed = err == nil && info.Size() == 0
	if d.checkpoints.crashed {
		return
	}

	err = removeIfExists(d.file(checkpointName))
	if err == nil {
		err = os.WriteFile(d.file(runningName), nil, 0o600)
	}
	if err != nil {
		d.log.Error("cannot prepare the checkpoint; a crash of this node may lose its counters that are not durable", "error", err)
	}
}

// endRun replaces the checkpoint by what the snapshot lacks, once that is complete.
func (d *Dir) endRun(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil // there was nothing for a snapshot, and the next start goes on as after a crash
	default:
	}

	if c := d.checkpoints.counters; c != nil {
		if err := d.writeCheckpoint(ctx, unmergedName, c.UnmergedCounters, func() {}); err != nil {
			return err
		}
	} else if d.checkpoints.crashed {
		return nil // the start has failed before it could load the checkpoint
	}

	// In this order, a crash in between leaves no checkpoint that could pass for current.
	if err := removeIfExists(d.file(checkpointName)); err != nil {
		return err
	}
	return removeIfExists(d.file(runningName))
}

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// LoadCheckpoint loads what the last run has saved besides its snapshot. Call it after [Dir.LoadSnapshot].
// A member of a cluster passes its driver, which uses those counters only where no running node has later
// ones. With a nil driver they go into the table, as far as maxKeys allows.
func (d *Dir) LoadCheckpoint(member *replication.Driver, maxKeys int) {
	if d.journal == nil {
		return
	}
	if member == nil {
		d.loadCheckpointAlone(maxKeys)
		d.checkpoints.counters = tableCounters{d}
		return
	}

	var saved []*replication.Saved
	keep := func(s replication.Saved) error {
		s.State = slices.Clone(s.State)
		saved = append(saved, &s)
		return nil
	}
	d.readCheckpoint(unmergedName, keep)
	if age, found := d.readLastCheckpoint(keep); found {
		d.log.Info("loaded the checkpoint from before a crash; it applies where no running node has later counts", "age", age.Round(time.Second).String())
	}
	member.Recover(saved, d.checkpoints.crashed)
	d.checkpoints.counters = member
}

func (d *Dir) loadCheckpointAlone(maxKeys int) {
	loader := d.newLoader(maxKeys)
	age, found := d.readLastCheckpoint(func(s replication.Saved) error {
		if len(s.State) == 0 {
			return nil
		}
		now := d.clock.Now()
		state, err := s.StateAt(now)
		if err != nil {
			return err
		}
		return loader.add(now, s.Partition, state)
	})
	if found {
		loader.finish(age)
	}
}

// readLastCheckpoint reads the checkpoint of a run that has crashed, except for the partitions in its snapshot.
func (d *Dir) readLastCheckpoint(use func(replication.Saved) error) (age time.Duration, found bool) {
	if !d.checkpoints.crashed {
		return 0, false
	}
	return d.readCheckpoint(checkpointName, func(s replication.Saved) error {
		if _, superseded := slices.BinarySearch(d.checkpoints.inSnapshot, s.Partition); superseded {
			return nil
		}
		return use(s)
	})
}

// readCheckpoint is readCounters for a file that need not exist. One that cannot be used is logged.
func (d *Dir) readCheckpoint(name string, use func(replication.Saved) error) (age time.Duration, found bool) {
	file, err := os.Open(d.file(name))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false
	}
	if err == nil {
		age, err = d.readCounters(file, func(s replication.Saved) error {
			if s.Partition < 0 || s.Partition >= ring.Partitions {
				return errDamaged
			}
			return use(s)
		})
		_ = file.Close() // it was only read
	}
	if err != nil {
		d.log.Error("skipping saved counters; limits that are not durable start from zero", "file", d.file(name), "error", err)
	}
	return age, err == nil
}

// KeepCheckpoint saves the counters whenever they have changed, until ctx ends. Call it after [Dir.LoadCheckpoint].
func (d *Dir) KeepCheckpoint(ctx context.Context) {
	c := d.checkpoints.counters
	if c == nil {
		return
	}

	pause := checkpointInterval
	failing := false
	for awaitCheckpoint(ctx, pause, c.Arrived()) {
		if unsaved := c.Unsaved(); !unsaved && !failing {
			pause = checkpointInterval
			continue
		}

		began := time.Now()
		err := d.saveCheckpoint(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			d.log.Error("cannot save the checkpoint; the previous one stays, and the node keeps trying", "error", err)
		}
		failing = err != nil

		// A change just after its partition was read waits for this checkpoint, the pause and the next one.
		took := time.Since(began)
		pause = min(max(checkpointInterval, pauseFactor*took), maxCheckpointAge-2*took)
	}
}

// awaitCheckpoint waits for the pause, or until counters have stopped arriving. It reports false if ctx has ended.
func awaitCheckpoint(ctx context.Context, pause time.Duration, arrived <-chan struct{}) bool {
	due := time.Now().Add(pause)
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-timer.C:
			return true
		case <-arrived:
			timer.Reset(min(arrivalPause, time.Until(due)))
		}
	}
}

// saveCheckpoint replaces the checkpoint. After an error, the previous one is intact.
func (d *Dir) saveCheckpoint(ctx context.Context) error {
	c := d.checkpoints.counters
	rest := newPacer().rest

	// The unmerged counters come first, because the old checkpoint may have their only copy.
	if err := d.writeCheckpoint(ctx, unmergedName, c.UnmergedCounters, rest); err != nil {
		return err
	}
	partitions := func(yield func(replication.Saved) bool) {
		for p := range ring.Partitions {
			if !yield(c.Checkpoint(p)) {
				return
			}
		}
	}
	if err := d.writeCheckpoint(ctx, checkpointName, partitions, rest); err != nil {
		return err
	}

	// The start may have been unable to create this file.
	if _, err := os.Lstat(d.file(runningName)); err == nil {
		return nil
	}
	if err := os.WriteFile(d.file(runningName), nil, 0o600); err != nil {
		return err
	}
	return safefile.SyncDir(os.Open, d.path)
}
