package wal

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/internal/invariants"
)

// maxIdleBuffer bounds the memory that is kept between commits.
const maxIdleBuffer = 1 << 20

// ErrClosed is the error of a Log that has been closed.
var ErrClosed = errors.New("the data directory is closed")

// Log is an open log. It is safe for concurrent use, by one process.
//
// Invariants:
//   - files ends with a segment, and only its first file can be a base.
//   - The numbers of the files increase, except that a base shares its number with its segment.
//   - The records of the last segment end within allocated.
//   - Once this process has made a commit, at least tailBytes are allocated after the records.
type Log struct {
	// dir stays the same directory if an operator moves it.
	dir    *os.Root
	logger *slog.Logger
	ctx    context.Context // ends with Close
	cancel context.CancelFunc

	// reading is held for writing while files are removed.
	reading    sync.RWMutex
	compactors sync.WaitGroup

	mu sync.Mutex // held during a commit
	// files are the base and the segments, oldest first. Only the last one grows.
	files  []file
	active *os.File // the last of files; nil after Close
	// allocated is the length of active, with its zeros.
	allocated int64
	// torn is set while active may have a part of a commit after its records.
	torn bool
	// damaged is set while the files have damage that Open found.
	damaged bool
	// appended is set once this process has made a commit.
	appended bool
	buf      []byte
	compaction
}

// Create makes a log with the given records in a new directory. It is complete and synced when
// Create returns nil, except for the name of the directory itself.
func Create(path string, records iter.Seq[Record]) error {
	if err := os.Mkdir(path, 0o700); err != nil {
		return err
	}
	dir, err := os.OpenRoot(path)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }() // it buffers nothing
	if err := createSegment(dir, 1); err != nil {
		return err
	}
	_, err = writeBase(dir, 1, func(add func(Record) error) error {
		for r := range records {
			if err := errors.Join(r.check(), add(r)); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// Created reports whether a Create at path has written all its records.
func Created(path string) (bool, error) {
	_, err := os.Stat(filepath.Join(path, file{number: 1, ext: extBase}.name()))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// Open opens the log in a directory, and needs no free space for that. damage describes what
// cannot be read, apart from a torn commit. It is found again at every Open until [Log.Compact].
func Open(path string, logger *slog.Logger) (l *Log, damage, err error) {
	// No other goroutine has l yet, so the methods that need its lock are safe to call.
	l = &Log{logger: logger}
	l.dir, err = os.OpenRoot(path)
	if err != nil {
		return nil, nil, err
	}

	damage, err = l.recoverLocked()
	if err == nil {
		err = l.openActiveLocked()
	}
	if err != nil {
		// err is the error to report. Closing a nil file does nothing.
		_ = l.active.Close()
		_ = l.dir.Close()
		return nil, nil, err
	}

	l.damaged = damage != nil
	l.ctx, l.cancel = context.WithCancel(context.Background())
	if invariants.Enabled {
		l.checkInvariantsLocked()
	}
	return l, damage, nil
}

// openActiveLocked opens the last segment for commits.
func (l *Log) openActiveLocked() (err error) {
	l.active, err = l.dir.OpenFile(l.lastLocked().name(), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	// The previous process may have been killed between a write and its sync. This one reads that
	// write and relies on it, so a power loss must not undo it.
	return errors.Join(safefile.Sync(l.active), safefile.SyncDir(l.dir.Open, "."))
}

func (l *Log) lastLocked() *file { return &l.files[len(l.files)-1] }

// Append commits records, and returns once they are on disk. After a crash the log has all of
// them or none. A commit that fails is removed as soon as the disk allows. Append does not keep
// a record's bytes, so the sequence may reuse them.
func (l *Log) Append(records iter.Seq[Record]) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.active == nil {
		return ErrClosed
	}
	if err := l.rollBackLocked(); err != nil {
		return err
	}

	e := l.encoderLocked()
	for r := range records {
		if err := r.check(); err != nil {
			return err
		}
		e.add(r)
	}
	if !e.begun {
		return nil
	}
	if !l.appended {
		// The base may have the previous format. This record makes the release that wrote it refuse
		// the log, instead of misreading the new records.
		e.add(formatRecord())
	}

	if err := l.commitLocked(&e); err != nil {
		l.torn = true
		_ = l.rollBackLocked() // if it fails, the next Append tries again and reports it
		return err
	}
	l.appended = true
	if invariants.Enabled {
		l.checkInvariantsLocked()
	}

	l.compactIfDueLocked()
	return nil
}

// encoderLocked returns an encoder for the next commit.
func (l *Log) encoderLocked() encoder {
	last := l.lastLocked()
	return encoder{buf: l.buf[:0], start: position{file: last.number, offset: last.size}}
}

// Replay calls visit with the intact records of a bucket, oldest first. A later record replaces
// an earlier one with its key. The slices are valid only during the call. Appends may go on.
// Damage that Open has not reported is an error.
func (l *Log) Replay(bucket string, visit func(key, value []byte)) error {
	return l.ReplayAll([]string{bucket}, func(r Record) { visit(r.Key, r.Value) })
}

// ReplayAll is [Log.Replay] for several buckets in one pass.
func (l *Log) ReplayAll(buckets []string, visit func(Record)) error {
	l.reading.RLock()
	defer l.reading.RUnlock()
	l.mu.Lock()
	files := slices.Clone(l.files)
	closed := l.active == nil
	reported := l.damaged
	l.mu.Unlock()
	if closed {
		return ErrClosed
	}

	for _, f := range files {
		lost := false
		unreadable, err := f.scanIn(l.dir, func(e *entry) error {
			wanted := slices.ContainsFunc(buckets, func(b string) bool { return b == string(e.Bucket) })
			if !wanted {
				return nil
			}
			if e.intact() {
				visit(e.Record)
			} else {
				lost = true
			}
			return nil
		})
		if err != nil {
			return err
		}
		if (lost || unreadable > 0) && !reported {
			return fmt.Errorf("a record of %s has been damaged since %s was opened; restart the node", strings.Join(buckets, " or "), f.name())
		}
	}
	return nil
}

// Check returns an error if the next process would not find what this one appends.
func (l *Log) Check() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.active == nil {
		return nil
	}
	opened, err := l.active.Stat()
	if err != nil {
		return err
	}

	atPath, err := os.Stat(filepath.Join(l.dir.Name(), l.lastLocked().name()))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s was removed while the node was running, so new counts will be lost when it stops; restore the directory and restart the node", l.dir.Name())
	case err != nil || !os.SameFile(atPath, opened):
		return errors.Join(fmt.Errorf("%s was replaced while the node was running; restart the node to use the new files", l.dir.Name()), err)
	}
	return nil
}

// Close abandons a compaction, and waits for a commit in progress.
func (l *Log) Close() error {
	// Compactions start under the lock, so none starts after this. One that is running needs the
	// lock in order to finish.
	l.mu.Lock()
	l.cancel()
	l.mu.Unlock()
	l.compactors.Wait()

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.active == nil {
		return nil
	}

	var err error
	if l.appended {
		err = l.markCleanEndLocked()
	}
	err = errors.Join(err, l.active.Close(), l.dir.Close())
	l.active = nil
	return err
}

// markCleanEndLocked appends an empty commit. Without it, the next Open would take damage to the last
// real commit for a crash, and drop that commit without a report.
func (l *Log) markCleanEndLocked() error {
	_ = l.rollBackLocked() // Append has already reported the failed commit
	if l.torn {
		return nil
	}

	e := l.encoderLocked()
	e.add(Record{})
	e.finish()
	_, err := l.active.WriteAt(e.buf, e.start.offset)
	return err
}
