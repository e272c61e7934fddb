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
	formatKey, format = "format", "4"
	// previousFormat has the same layout, but fewer kinds of records in its buckets.
	previousFormat = "3"
)

func formatRecord() Record { return Record{Key: []byte(formatKey), Value: []byte(format)} }

// recover finds the current files and the end of their records. It does not modify them.
func (l *Log) recover() (damage, err error) {
	files, err := listFiles(l.dir)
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
	if len(files) == 0 || files[0].ext != extBase {
		damage = errors.New("the base file is missing")
	}
	// A compaction that failed may have begun a segment while appends went on in the one before.
	for n := len(files); n > 1 && files[n-2].ext == extSegment; n-- {
		if found, err := files[n-1].examine(l.dir); err != nil {
			return nil, err
		} else if found != (findings{}) {
			break
		}
		files = files[:n-1]
	}
	if n := len(files); n == 0 {
		files = []file{{number: 1, ext: extSegment}}
	} else if files[n-1].ext == extBase {
		files = append(files, file{number: files[0].number, ext: extSegment})
		damage = fmt.Errorf("%s is missing", files[1].name())
	}
	next := files[0].number
	for i := range files {
		f := &files[i]
		last := i == len(files)-1
		if f.number != next {
			damage = errors.Join(damage, fmt.Errorf("%s is missing", file{number: next, ext: extSegment}.name()))
		}
		next = f.number
		if f.ext == extSegment {
			next++
		}
		found, err := f.examine(l.dir)
		if err != nil {
			return nil, err
		}
		if found.cut {
			damage = errors.Join(damage, fmt.Errorf("the end of %s is missing", f.name()))
		}
		if last {
			l.allocated = f.size
			l.torn = found.end < found.used || found.unreadable > 0
			f.size = found.end
		} else if found.end < found.used || found.unreadable > 0 || (f.ext == extBase && found.end == 0) {
			found.gap = cmp.Or(found.gap, &found.intact)
		}
		if found.gap != nil && (!last || *found.gap < found.end) {
			damage = errors.Join(damage, fmt.Errorf("%s has unreadable records from byte %d", f.name(), *found.gap))
		}
	}
	l.files = files
	return damage, nil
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
	// cut is set for a segment that does not end with zeros.
	cut bool
}

// examine scans a file for damage and for the end of its last complete commit.
func (f file) examine(dir *os.Root) (found findings, err error) {
	if f.ext == extSegment {
		hasTail, err := f.endsWithZeros(dir)
		found.cut = !hasTail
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
			whole = false
			found.gap = cmp.Or(found.gap, new(found.intact))
		}
		found.intact = e.end()
		if e.size&flagFirst != 0 {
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
