package wal

import (
	"errors"
	"hash/maphash"
	"os"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/dirsync"
)

const (
	// minDirtyBytes is the smallest total size of the segments that triggers a compaction.
	minDirtyBytes = 1 << 20
	// Within busyFor of compacting a small base that hardly grows, that size is busyDirtyBytes. A few busy keys would
	// otherwise cause several compactions a second, whose syncs delay the commits.
	busyFor        = 5 * time.Second
	busyDirtyBytes = 16 << 20
	// A base is synced every syncBytes, so that a commit never waits behind more unsynced data.
	syncBytes = 1 << 20
	// A compaction sleeps for pause after every pauseEvery records, to yield the CPU.
	pause      = 200 * time.Microsecond
	pauseEvery = 2048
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
}

// sizes returns the bytes of the base and of the segments.
func (l *Log) sizes() (base, dirty int64) {
	for _, f := range l.files {
		if f.ext == extBase {
			base += f.size
		} else {
			dirty += f.size
		}
	}
	return base, dirty
}

// compactIfDue starts a background compaction if the segments have grown enough. The caller must
// hold l.mu.
func (l *Log) compactIfDue() {
	base, dirty := l.sizes()
	least := int64(minDirtyBytes)
	beingFilled := base-l.previousBase > minDirtyBytes/4
	if base/2 < least && !beingFilled && time.Since(l.begunAt) < busyFor {
		least = busyDirtyBytes
	}
	hasGrown := dirty-l.failedAt >= max(base/2, least)
	due := hasGrown || l.requested
	if l.running || l.ctx.Err() != nil || !due {
		return
	}
	l.requested = false
	l.running = true
	l.begunAt = time.Now()
	l.previousBase = base
	l.compactors.Go(func() {
		err := l.compact(nil)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.running = false
		l.failedAt = 0
		if err != nil && l.ctx.Err() == nil {
			_, l.failedAt = l.sizes()
			l.logger.Warn("cannot compact the data directory, so it grows; free some space or repair the disk", "dir", l.dir.Name(), "error", err)
		}
		l.compactIfDue()
	})
}

// CompactSoon starts a background compaction, after any that is running, unless the log has not changed.
func (l *Log) CompactSoon() {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, dirty := l.sizes()
	l.requested = dirty > 0
	l.compactIfDue()
}

// Compact rewrites the log with only its live records, and waits for that. If drop is not nil,
// it omits the records for which drop returns true. It adds extra in the same atomic step. It must not
// run concurrently with Append, which compacts in the background.
func (l *Log) Compact(drop func(Record) bool, extra ...Record) error {
	l.compactors.Wait()
	return l.compact(drop, extra...)
}

func (l *Log) compact(drop func(Record) bool, extra ...Record) error {
	sealed, err := l.rotate()
	if err != nil {
		return err
	}
	base, err := writeBase(l.dir, sealed[len(sealed)-1].number+1, func(add func(Record) error) error {
		for _, r := range extra {
			if err := add(r); err != nil {
				return err
			}
		}
		return l.merge(sealed, func(r Record) error {
			if drop != nil && drop(r) {
				return nil
			}
			return add(r)
		})
	})
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.files = slices.Replace(l.files, 0, len(sealed), base)
	l.damaged = false
	l.mu.Unlock()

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
	next := file{number: l.last().number + 1, ext: extSegment}
	l.mu.Unlock()
	if err := createSegment(l.dir, next.number); err != nil {
		return nil, err
	}
	f, err := l.dir.OpenFile(next.name(), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}

	l.mu.Lock()
	if l.appended || !l.damaged { // otherwise the next Open must find the damage again if this compaction fails
		err = l.rollBack()
	}
	if err == nil {
		sealed = slices.Clone(l.files)
		l.files, l.active, f = append(l.files, next), f, l.active
		l.allocated = minExtension
		l.torn = false
	}
	l.mu.Unlock()
	return sealed, errors.Join(err, f.Close())
}

// merge calls add with the live records of files. It uses about 40 bytes of memory per key in
// the segments, and none for keys in the base.
func (l *Log) merge(files []file, add func(Record) error) error {
	seeds := [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}
	read := 0
	var name []byte // the bucket and key, which are not always stored alike
	scan := func(f file, visit func(id [2]uint64, e *entry) error) error {
		_, err := f.scanIn(l.dir, func(e *entry) error {
			read++
			if read%pauseEvery == 0 {
				if err := l.ctx.Err(); err != nil {
					return err
				}
				time.Sleep(pause)
			}
			if len(e.Bucket) == 0 || !e.intact() {
				return nil
			}
			name = append(le.AppendUint32(name[:0], uint32(len(e.Bucket))), e.Bucket...)
			name = append(name, e.Key...)
			id := [2]uint64{maphash.Bytes(seeds[0], name), maphash.Bytes(seeds[1], name)}
			return visit(id, e)
		})
		return err
	}

	changes := make(map[[2]uint64]uint32) // how many records of a key the segments have
	for _, f := range files {
		if f.ext == extBase {
			continue
		}
		if err := scan(f, func(id [2]uint64, _ *entry) error { changes[id]++; return nil }); err != nil {
			return err
		}
	}
	for _, f := range files {
		if err := scan(f, func(id [2]uint64, e *entry) error {
			later := changes[id]
			if f.ext == extSegment && later > 0 {
				later--
				changes[id] = later
			}
			if later > 0 || e.Value == nil {
				return nil
			}
			return add(e.Record)
		}); err != nil {
			return err
		}
	}
	return nil
}

// writeBase writes the records that fill adds as a base. Its name appears only once it is complete.
func writeBase(dir *os.Root, number uint64, fill func(add func(Record) error) error) (base file, err error) {
	base, draft := file{number: number, ext: extBase}, file{number: number, ext: extDraft}.name()
	f, err := dir.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return base, err
	}
	e := encoder{start: position{file: number}}
	flush := func() error {
		if _, err := f.WriteAt(e.buf, base.size); err != nil {
			return err
		}
		base.size += int64(len(e.buf))
		e.buf = e.buf[:0]
		e.start.offset = base.size
		return syncData(f)
	}
	e.add(formatRecord())
	err = fill(func(r Record) error {
		if len(e.buf) >= syncBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		e.add(r)
		return nil
	})
	if err == nil {
		e.finish()
		err = flush()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = dir.Rename(draft, base.name())
	}
	if err != nil {
		_ = dir.Remove(draft) // or the next compaction does
		return base, err
	}
	return base, dirsync.Sync(dir.Open, ".")
}
