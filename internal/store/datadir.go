package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// This file manages a node's data directory.
//
// [OpenDir] opens the journal. [Dir.Restore] loads the durable counters, [Dir.RestoreMembers]
// returns the members of the last run, and [Dir.CheckIdentity] refuses a directory that
// was written with another identity key. [Dir.LastCluster] returns the settings and
// addresses of the node's cluster. The [Journal] defines the file format.
//
// [Dir.Close] saves the counters that are not durable in a second file, the snapshot, and
// [Dir.LoadSnapshot] loads it at the next start. In case of a crash, [Dir.KeepCheckpoint] saves
// them while the node runs, and [Dir.LoadCheckpoint] loads that. Neither file holds or replaces
// a count that the journal keeps.

// Dir is what outlives the node. The zero value keeps nothing.
type Dir struct {
	path      string
	log       *slog.Logger
	clock     *cluster.Clock
	journal   *Journal
	overrides *Records
	entries   ledger.Directory
	loaded    *ledger.Runner
	ledger    *ledger.Runner // loaded, once StartLedger has started it
	stored    int            // durable counters at the start
	places    *Records
	members   *memberStore
	tags      map[uint64]bool // of the restored counters, where they are known
	limits    []byte          // the record of limits, as it is stored
	wrongKey  error           // set if the records were written with another identity key

	table    *limiter.Table // what Close saves; nil before LoadSnapshot
	identity uint64         // the cluster.Identity.Check of its fingerprints
	stale    bool           // whether the journal has the record staleKey

	checkpoints checkpoints
}

// OpenDir opens the directory at path, and creates it if needed. With an empty path
// it returns a Dir that keeps nothing.
func OpenDir(path string, clock *cluster.Clock, log *slog.Logger) (*Dir, error) {
	if path == "" {
		return new(Dir), nil
	}
	j, err := Open(path, log)
	if err != nil {
		return nil, err
	}
	entries := j.Entries(ledger.DirectoryOptions{Logger: log, Now: func() int64 { return clock.Now().Wall }})
	members := &memberStore{Store: entries}
	books, err := ledger.Load(ledger.NodeHost(members, clock))
	if err != nil {
		entries.Close()
		_ = j.Close() // the error that matters is err
		return nil, fmt.Errorf("data directory %s: %w", path, err)
	}
	return &Dir{
		path: path, log: log, clock: clock,
		journal: j, overrides: j.Bucket(Overrides), places: j.Bucket(Placement), members: members,
		entries: entries, loaded: books, stored: books.Stored(),
	}, nil
}

// Close writes the pending durable counters, saves the table that was given to
// [Dir.LoadSnapshot], and releases the directory. ctx bounds only the saving. If it
// ends during a write, Close returns, and the directory stays locked until the write does.
func (d *Dir) Close(ctx context.Context) error {
	if d.journal == nil {
		return nil
	}
	if d.ledger != nil {
		d.ledger.Close()
	}
	d.entries.Close()
	finish := func() error { return errors.Join(notSaved(d.saveSnapshot(ctx)), d.journal.Close()) }
	if ctx.Err() != nil || d.table == nil || d.table.Empty() {
		return finish() // which writes no snapshot
	}
	done := make(chan error, 1)
	go func() { done <- finish() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return notSaved(ctx.Err())
	}
}

// ErrNotSaved is in the error of [Dir.Close] if the snapshot is missing or incomplete.
var ErrNotSaved = errors.New("cannot save the counters that are not durable")

func notSaved(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrNotSaved, err)
}

// Trouble reports why the directory cannot be written, or that it was written with
// another identity key. It returns nil if all is well.
func (d *Dir) Trouble() error {
	if d.journal == nil {
		return nil
	}
	return errors.Join(d.wrongKey, d.journal.Trouble())
}

// DiskStatus returns how many writes have failed, and whether there is Trouble.
func (d *Dir) DiskStatus() (failedWrites uint64, failing bool) {
	if d.journal == nil {
		return 0, false
	}
	return d.journal.FailedWrites(), d.Trouble() != nil
}

// Overrides returns the store of run-time overrides, nil if nothing is kept.
func (d *Dir) Overrides() *Records { return d.overrides }

// Share returns the store of the node's share of durable limits, nil if nothing is kept.
func (d *Dir) Share() *Records {
	if d.journal == nil {
		return nil
	}
	return d.journal.Bucket(Share)
}

// Entries returns the store of the ledger, nil if nothing is kept.
func (d *Dir) Entries() ledger.Directory { return d.entries }

// Stored returns the number of durable counters that the directory had when it was opened.
func (d *Dir) Stored() int { return d.stored }

// Loss describes the data that a recent start found damaged or missing, or returns nil.
func (d *Dir) Loss() error {
	if d.journal == nil {
		return nil
	}
	return d.entries.Loss()
}

// ClearLoss ends the report of Loss.
func (d *Dir) ClearLoss() {
	if d.journal != nil {
		d.entries.ClearLoss()
	}
}

// StartLedger returns the node's ledger, with the entries of the last run.
func (d *Dir) StartLedger(o ledger.Options, clock *cluster.Clock) (*ledger.Runner, error) {
	if d.journal == nil {
		return ledger.Start(o, nil, clock)
	}
	if maxKeys := o.Table.Options().MaxKeys; maxKeys > 0 && d.stored > maxKeys {
		// A flood or a takeover can leave that many, and must not keep the node from starting.
		d.log.Warn("the data directory has more durable counters than limiter.max_keys, so new keys may be refused",
			"counters", d.stored, "max_keys", maxKeys)
	}
	o.Uptime = d.entries.Uptime()
	d.loaded.Start(o)
	d.ledger = d.loaded
	d.tags = make(map[uint64]bool)
	d.ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
		if m.Reopened() > 0 {
			d.log.Warn("the clock is earlier than in a previous run; restored quota periods that had ended by that run's clock",
				"counters", m.Reopened(), "now", time.Unix(0, now.Wall).UTC())
		}
		for _, p := range d.ledger.Restored() {
			for key, value := range m.Entries(p) {
				if key.Algorithm.Windowed() && value.Units > 0 && value.End > now.Wall {
					d.tags[key.Tag] = true
				}
			}
		}
	})
	delete(d.tags, 0) // of counters that a backup had without a tag
	return d.ledger, nil
}
