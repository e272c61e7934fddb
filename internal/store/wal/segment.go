package wal

import (
	"bytes"
	"os"

	"github.com/murmurate/murmurate/internal/base/safefile"
)

// A segment is preallocated with zeros. Overwriting them changes no file system metadata, which
// makes a sync faster. A commit is written only once the zeros after it are on disk, so a
// segment that does not end with zeros was truncated by something other than a crash.
const (
	// tailBytes is the least number of zeros at the end of a segment.
	tailBytes = 256
	// A segment is extended by twice the last commit, within these bounds.
	minExtension = 32 << 10
	maxExtension = 1 << 20
	// The sync after an extension is slow. So an extension also makes room for about
	// commitsPerExtension further commits, but for no more than maxSpare bytes.
	commitsPerExtension = 64
	maxSpare            = 256 << 10
)

var zeroPage [4096]byte

// writeZeros fills the range [from, to) of f with zeros, extended to a page boundary, and
// returns the offset reached. It writes page by page: Linux caches a larger write in one piece,
// and counts all of it as written at every sync.
func writeZeros(f *os.File, from, to int64) (end int64, err error) {
	end = from
	for end < to {
		restOfPage := zeroPage[end%int64(len(zeroPage)):]
		n, err := f.WriteAt(restOfPage, end)
		end += int64(n)
		if err != nil {
			return end, err
		}
	}
	return end, nil
}

// createSegment makes a segment of minExtension zeros. Its name appears only once they are on disk.
func createSegment(dir *os.Root, number uint64) error {
	segment := file{number: number, ext: extSegment}
	f, err := safefile.CreateIn(dir, segment.name(), segment.draftName())
	if err != nil {
		return err
	}
	defer f.Discard()

	if _, err := writeZeros(f.File, 0, minExtension); err != nil {
		return err
	}
	if err := f.Commit(); err != nil {
		return err
	}
	return safefile.SyncDir(dir.Open, ".")
}

// endsWithZeros reports whether a segment ends with tailBytes zeros. f.size must still be the
// size of the file.
func (f file) endsWithZeros(dir *os.Root) (bool, error) {
	if f.size < tailBytes {
		return false, nil
	}
	r, err := dir.Open(f.name())
	if err != nil {
		return false, err
	}
	defer func() { _ = r.Close() }() // it was only read
	var tail [tailBytes]byte
	_, err = r.ReadAt(tail[:], f.size-tailBytes)
	return bytes.Equal(tail[:], zeroPage[:tailBytes]), err
}

// commitLocked writes and syncs the records of e after the last commit.
func (l *Log) commitLocked(e *encoder) (err error) {
	e.finish()
	end := e.start.offset + int64(len(e.buf))
	ahead := min(max(2*int64(len(e.buf)), minExtension), maxExtension)
	if cap(e.buf) <= maxIdleBuffer {
		l.buf = e.buf
	}

	// If the commit does not fit, more zeros must be synced before it is written. That extra sync is
	// rare, because the segment is extended in advance below. One tail stays empty, and the other is
	// room for the commit that Close appends.
	if l.allocated < end+2*tailBytes {
		l.allocated, err = writeZeros(l.active, l.allocated, end+ahead)
		if err != nil {
			return err
		}
		if err := safefile.SyncData(l.active); err != nil {
			return err
		}
	}

	if _, err := l.active.WriteAt(e.buf, e.start.offset); err != nil {
		return err
	}

	// Zeros that are written now share this commit's sync.
	if l.allocated < end+ahead*3/4 {
		spare := min(max(commitsPerExtension*int64(len(e.buf)), minExtension), maxSpare)
		l.allocated, err = writeZeros(l.active, l.allocated, end+ahead+spare)
		if err != nil {
			return err
		}
	}

	if err := safefile.SyncData(l.active); err != nil {
		return err
	}
	l.lastLocked().size = end
	return nil
}

// rollBackLocked overwrites what follows the last complete commit. A failed commit can be readable
// although it never reaches the disk, and its remains would look like damage.
func (l *Log) rollBackLocked() error {
	if !l.torn {
		return nil
	}

	end, err := writeZeros(l.active, l.lastLocked().size, l.allocated)
	l.allocated = max(l.allocated, end)

	// writeZeros goes on to the end of the page, which can fail on a full disk. That does no harm
	// once the whole commit is erased.
	if err != nil && end < l.allocated {
		return err
	}
	if err := safefile.Sync(l.active); err != nil {
		return err
	}
	l.torn = false
	return nil
}
