package wal

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
)

const (
	// formatKey is the key of the record that names the data format, and format its value.
	formatKey = "format"
	format    = "4"
	// previousFormat has the same layout, but fewer kinds of records in its buckets.
	previousFormat = "3"
)

func formatRecord() Record { return Record{Key: []byte(formatKey), Value: []byte(format)} }

// recoverLocked finds the current files and the end of their records. It does not modify them.
func (l *Log) recoverLocked() (damage, err error) {
	files, err := currentFiles(l.dir)
	if err != nil {
		return nil, err
	}

	switch {
	case len(files) == 0:
		damage = errNoBase
		files = []file{{number: 1, ext: extSegment}}
	case files[0].ext != extBase:
		damage = errNoBase
	case len(files) == 1:
		segment := file{number: files[0].number, ext: extSegment}
		damage = fmt.Errorf("%s is missing", segment.name())
		files = append(files, segment)
	}

	expected := file{number: files[0].number, ext: extSegment}
	for i := range files {
		f := &files[i]
		if f.number != expected.number {
			damage = errors.Join(damage, fmt.Errorf("%s is missing", expected.name()))
		}
		expected.number = f.number // a base is followed by the segment with its number
		if f.ext == extSegment {
			expected.number++
		}

		found, err := f.examine(l.dir)
		if err != nil {
			return nil, err
		}
		if found.truncated {
			damage = errors.Join(damage, fmt.Errorf("the end of %s is missing", f.name()))
		}

		isLast := i == len(files)-1
		if offset, damaged := found.firstDamage(f.ext, isLast); damaged {
			damage = errors.Join(damage, fmt.Errorf("%s has unreadable records from byte %d", f.name(), offset))
		}
		if isLast {
			l.allocated = f.size
			l.torn = found.hasLeftovers()
			f.size = found.end
		}
	}
	l.files = files
	return damage, nil
}

var errNoBase = errors.New("the base file is missing")

// currentFiles returns the latest base, if there is one, and the segments after it that are in use.
func currentFiles(dir *os.Root) ([]file, error) {
	files, err := listFiles(dir)
	if err != nil {
		return nil, err
	}
	files = slices.DeleteFunc(files, func(f file) bool { return f.ext == extDraft })
	for i, f := range slices.Backward(files) {
		if f.ext == extBase {
			files = files[i:] // a crash has left the earlier ones
			break
		}
	}

	// A compaction that failed may have created a segment while appends went on in the one before.
	// That one can end with a torn commit, so it must count as the last.
	for n := len(files); n > 1 && files[n-2].ext == extSegment; n-- {
		found, err := files[n-1].examine(dir)
		if err != nil {
			return nil, err
		}
		unused := found == findings{}
		if !unused {
			break
		}
		files = files[:n-1]
	}
	return files, nil
}

// findings is the result of examining a file.
type findings struct {
	// end is where the records end if a torn commit is left out.
	end int64
	// used is where the last record ends, and intact where the last intact one does.
	used, intact int64
	// gap is the offset of the first damage that an intact record follows, or nil.
	gap *int64
	// unreadable counts the bytes that are neither zero nor part of a record.
	unreadable int64
	// truncated is set for a segment that does not end with zeros.
	truncated bool
}

// hasLeftovers reports whether the file ends with an incomplete commit, or has unreadable bytes.
func (f *findings) hasLeftovers() bool { return f.end < f.used || f.unreadable > 0 }

// firstDamage returns the offset of the first loss that a crash cannot explain. ext is the file's
// extension, and isLast says whether it is the last segment.
func (f *findings) firstDamage(ext string, isLast bool) (offset int64, damaged bool) {
	if f.gap != nil {
		// A power loss can keep any of the sectors of the last commit.
		inTornCommit := isLast && *f.gap >= f.end
		return *f.gap, !inTornCommit
	}
	if isLast {
		return 0, false
	}

	// Any other file was complete and synced before the log went on. A base has at least one commit.
	incompleteBase := ext == extBase && f.end == 0
	return f.intact, f.hasLeftovers() || incompleteBase
}

// examine scans a file for damage and for the end of its last complete commit.
func (f file) examine(dir *os.Root) (found findings, err error) {
	if f.ext == extSegment {
		hasTail, err := f.endsWithZeros(dir)
		found.truncated = !hasTail
		if err != nil {
			return found, err
		}
	}
	if f.size == 0 {
		return found, nil
	}

	whole := false // whether the current commit has had all its records so far
	found.unreadable, err = f.scanIn(dir, func(e *entry) error {
		found.used = e.end()
		if !e.intact() {
			return nil
		}

		namesFormat := len(e.Bucket) == 0 && string(e.Key) == formatKey
		if namesFormat && string(e.Value) != format && string(e.Value) != previousFormat {
			return fmt.Errorf("%s has data format %q; run the release that wrote it, or a later one", f.name(), e.Value)
		}

		if e.offset != found.intact {
			// Something is missing between the previous intact record and this one.
			whole = false
			found.gap = cmp.Or(found.gap, new(found.intact))
		}
		found.intact = e.end()

		if e.size&flagFirst != 0 {
			// A commit begins only after the previous one is synced, so nothing before this is torn.
			whole = true
			found.end = e.offset
		}
		if whole && e.size&flagLast != 0 {
			whole = false
			found.end = found.intact
		}
		return nil
	})
	return found, err
}
