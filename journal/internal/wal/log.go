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

	"github.com/murmurate/murmurate/internal/base/dirsync"
)

// maxIdleBuffer bounds the memory that is kept between commits.
const maxIdleBuffer = 1 << 20

// ErrClosed is the error of a Log that has been closed.
var ErrClosed = errors.New("the data directory is closed")

// Log is an open log. It is safe for concurrent use, by one process.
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
	l = &Log{logger: logger}
	l.dir, err = os.OpenRoot(path)
	if err != nil {
		return nil, nil, err
	}
	damage, err = l.recover()
	if err == nil {
		l.active, err = l.dir.OpenFile(l.last().name(), os.O_RDWR|os.O_CREATE, 0o600)
	}
	if err == nil { // the previous process may have been killed between a write and its sync
		err = errors.Join(l.active.Sync(), dirsync.Sync(l.dir.Open, "."))
	}
	if err != nil {
		_, _ = l.active.Close(), l.dir.Close() // err is the error to report
		return nil, nil, err
	}
	l.damaged = damage != nil
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l, damage, nil
}

func (l *Log) last() *file { return &l.files[len(l.files)-1] }

// Append commits records, and returns once they are on disk. After a crash the log has all of
// them or none. A commit that fails is removed as soon as the disk allows. Append does not keep
// a record's bytes, so the sequence may reuse them.
func (l *Log) Append(records iter.Seq[Record]) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.active == nil {
		return ErrClosed
	}
	if err := l.rollBack(); err != nil {
		return err
	}
	e := l.encoder()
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
		e.add(formatRecord()) // the base may be of the previous format, whose release must not read on
	}
	if err := l.commit(&e); err != nil {
		l.torn = true
		_ = l.rollBack() // if it fails, the next Append tries again and reports it
		return err
	}
	l.appended = true
	l.compactIfDue()
	return nil
}

func (l *Log) encoder() encoder {
	return encoder{buf: l.buf[:0], start: position{l.last().number, l.last().size}}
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
			switch {
			case !slices.ContainsFunc(buckets, func(b string) bool { return b == string(e.Bucket) }):
			case e.intact():
				visit(e.Record)
			default:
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
	switch now, err := os.Stat(filepath.Join(l.dir.Name(), l.last().name())); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s was removed while the node was running, so new counts will be lost when it stops; restore the directory and restart the node", l.dir.Name())
	case err != nil || !os.SameFile(now, opened):
		return errors.Join(fmt.Errorf("%s was replaced while the node was running; restart the node to use the new files", l.dir.Name()), err)
	}
	return nil
}

// Close abandons a compaction, and waits for a commit in progress.
func (l *Log) Close() error {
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
	if e := l.encoder(); l.appended && l.rollBack() == nil {
		e.add(Record{})
		e.finish()
		_, err = l.active.WriteAt(e.buf, e.start.offset) // without it, damage to the last commit looks like a crash
	}
	err = errors.Join(err, l.active.Close(), l.dir.Close())
	l.active = nil
	return err
}
