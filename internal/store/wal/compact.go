package wal

import (
	"errors"
	"os"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/internal/invariants"
)

const (
	// minDirtyBytes is the smallest total size of the segments that triggers a compaction.
	minDirtyBytes = 1 << 20
	// If the base is small and hardly grows, the threshold rises to busyDirtyBytes for busyFor after each
	// compaction. A few busy keys would otherwise cause several compactions a second, whose syncs delay the commits.
	busyFor        = 5 * time.Second
	busyDirtyBytes = 16 << 20
	// A base is synced every syncBytes, so that a commit never waits behind more unsynced data.
	syncBytes = 1 << 20
	// writeBytes is the size of each write of a base.
	writeBytes = 64 << 10
)

// compaction is the state of a Log's compactions. Log.mu guards it.
type compaction struct {
	running bool
	// requested is set from CompactSoon until a compaction begins.
	requested bool
	begunAt   time.Time
	// previousBase is the size of the base when the last compaction began.
	previousBase int64
	// failedAt is the size of the segments when the last compaction failed, or 0.
	failedAt int64
	// expired is the argument of SetExpired, or nil.
	expired func(Record) bool
}

// sizesLocked returns the bytes of the base and of the segments.
func (l *Log) sizesLocked() (base, dirty int64) {
	for _, f := range l.files {
		if f.ext == extBase {
			base += f.size
		} else {
			dirty += f.size
		}
	}
	return base, dirty
}

// compactIfDueLocked starts a background compaction if one was requested, or the segments have grown enough.
func (l *Log) compactIfDueLocked() {
	base, dirty := l.sizesLocked()
	least := int64(minDirtyBytes)
	smallBase := base/2 < minDirtyBytes
	beingFilled := base-l.previousBase > minDirtyBytes/4
	if smallBase && !beingFilled && time.Since(l.begunAt) < busyFor {
		least = busyDirtyBytes
	}

	// After a failure, only further growth counts. Otherwise a full disk would cause constant retries.
	hasGrown := dirty-l.failedAt >= max(base/2, least)
	due := hasGrown || l.requested
	if l.running || l.ctx.Err() != nil || !due {
		return
	}

	// The directory holds two bases and further writes until the compaction ends, so a large one must hurry.
	var spread time.Duration
	if smallBase && !beingFilled && !l.requested {
		spread = spreadAfter(time.Since(l.begunAt))
	}

	l.requested = false
	l.running = true
	l.begunAt = time.Now()
	l.previousBase = base
	expired := l.expired
	l.compactors.Go(func() { l.compactInBackground(spread, expired) })
}

func (l *Log) compactInBackground(spread time.Duration, expired func(Record) bool) {
	err := l.compact(spread, expired)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.running = false
	l.failedAt = 0
	if err != nil && l.ctx.Err() == nil {
		_, l.failedAt = l.sizesLocked()
		l.logger.Warn("cannot compact the data directory, so it grows; free some space or repair the disk", "dir", l.dir.Name(), "error", err)
	}
	l.compactIfDueLocked() // another may have become due meanwhile
}

// SetExpired makes later background compactions omit the records for which expired returns true. Unlike
// a deletion, that takes neither memory nor a write for each record.
func (l *Log) SetExpired(expired func(Record) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expired = expired
}

// CompactSoon starts a background compaction, after any that is running, unless the log has not changed.
func (l *Log) CompactSoon() {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, dirty := l.sizesLocked()
	l.requested = dirty > 0
	l.compactIfDueLocked()
}

// Compact rewrites the log with only its live records, and waits for that. If drop is not nil,
// it omits the records for which drop returns true. It adds extra in the same atomic step. It must not
// run concurrently with Append, which compacts in the background.
func (l *Log) Compact(drop func(Record) bool, extra ...Record) error {
	l.compactors.Wait()
	return l.compact(0, drop, extra...)
}

// compact begins a new segment, and replaces all earlier files with one base. It slows down so as to take
// up to spread.
func (l *Log) compact(spread time.Duration, drop func(Record) bool, extra ...Record) error {
	sealed, err := l.rotate()
	if err != nil {
		return err
	}

	fill := func(add func(Record) error) error {
		for _, r := range extra {
			if err := add(r); err != nil {
				return err
			}
		}
		return l.merge(sealed, spread, func(r Record) error {
			if drop != nil && drop(r) {
				return nil
			}
			return add(r)
		})
	}
	number := sealed[len(sealed)-1].number + 1 // that of the new segment
	base, err := writeBase(l.dir, number, fill)
	if err != nil {
		return err
	}

	l.mu.Lock()
	l.files = slices.Replace(l.files, 0, len(sealed), base)
	l.damaged = false
	if invariants.Enabled {
		l.checkInvariantsLocked()
	}
	l.mu.Unlock()

	// A replay may still be reading the old files. The directory is listed so that the files left by
	// a crash or a failed compaction are removed too.
	l.reading.Lock()
	defer l.reading.Unlock()
	all, err := listFiles(l.dir)
	for _, f := range all {
		if f.number < base.number {
			err = errors.Join(err, l.dir.Remove(f.name()))
		}
	}
	return err
}

// rotate begins a new segment, and returns the files before it.
func (l *Log) rotate() (sealed []file, err error) {
	l.mu.Lock()
	next := file{number: l.lastLocked().number + 1, ext: extSegment}
	l.mu.Unlock()

	if err := createSegment(l.dir, next.number); err != nil {
		return nil, err
	}
	f, err := l.dir.OpenFile(next.name(), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}

	sealed, previous, err := l.switchSegment(next, f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return sealed, previous.Close()
}

// switchSegment directs further commits to next, which is open as f. It returns the earlier files,
// and the previous active file for the caller to close.
func (l *Log) switchSegment(next file, f *os.File) (sealed []file, previous *os.File, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	// A torn commit must be erased, because it counts as damage in any segment but the last. A repair
	// leaves the segment as it is: if the repair fails, the next Open must find the damage again.
	repairing := l.damaged && !l.appended
	if !repairing {
		if err := l.rollBackLocked(); err != nil {
			return nil, nil, err
		}
	}

	sealed = slices.Clone(l.files)
	previous = l.active
	l.files = append(l.files, next)
	l.active = f
	l.allocated = minExtension
	l.torn = false

	if invariants.Enabled {
		l.checkInvariantsLocked()
	}
	return sealed, previous, nil
}

// writeBase writes the records that fill adds as a base. Its name appears only once it is complete.
func writeBase(dir *os.Root, number uint64, fill func(add func(Record) error) error) (base file, err error) {
	base = file{number: number, ext: extBase}
	f, err := safefile.CreateIn(dir, base.name(), base.draftName())
	if err != nil {
		return base, err
	}
	defer f.Discard()

	e := encoder{start: position{file: number}}
	flush := func() error {
		if _, err := f.WriteAt(e.buf, base.size); err != nil {
			return err
		}
		base.size += int64(len(e.buf))
		e.buf = e.buf[:0]
		e.start.offset = base.size
		return nil
	}
	var synced int64
	add := func(r Record) error {
		// The flush comes first, so that the last record is still in the buffer when finish marks it.
		if len(e.buf) >= writeBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		if base.size-synced >= syncBytes {
			if err := safefile.SyncData(f.File); err != nil {
				return err
			}
			synced = base.size
		}
		e.add(r)
		return nil
	}

	e.add(formatRecord())
	if err := fill(add); err != nil {
		return base, err
	}
	e.finish()
	if err := flush(); err != nil {
		return base, err
	}

	if err := f.Commit(); err != nil {
		return base, err
	}
	return base, safefile.SyncDir(dir.Open, ".")
}
