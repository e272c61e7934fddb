package accesslog

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// This file puts the records of access logs in time order, in bounded memory.
//
// A [Sorter] encodes the wanted fields of each record into a buffer. A full buffer is
// sorted and appended to a temporary file as one run, while the next buffer fills.
// [Sorter.Each] merges the runs. Logs that fit in one buffer need no file.
//
// Logs are personal data, so only the file's owner can open it, and the operating
// system deletes it when the process ends, however it ends.

// bufferSize is the size in bytes at which a buffer becomes a run. A Sorter has two buffers.
const bufferSize = 8 << 20

// Sorter collects records and returns them in time order. Records with equal times keep
// the order in which they were added. It is not safe for concurrent use.
type Sorter struct {
	fields      SortFields
	bufferSize  int
	count       int64
	first, last time.Time
	scratch     []byte
	filling     *buffer // nil once all records are in the file

	// While writing is not nil, the goroutine that will send on it owns the fields below.
	writing chan error
	spare   *buffer
	file    *os.File
	runs    []run
}

// NewSorter returns a Sorter that keeps the given fields. The caller must close it.
func NewSorter(keep SortFields) *Sorter {
	return &Sorter{fields: keep, bufferSize: bufferSize, filling: new(buffer), spare: new(buffer)}
}

// Add copies r. It must not be called after Each. After an error, only Close may be called.
func (s *Sorter) Add(r *Record) error {
	if s.count == 0 || r.Time.Before(s.first) {
		s.first = r.Time
	}
	if s.count == 0 || r.Time.After(s.last) {
		s.last = r.Time
	}
	s.count++
	s.scratch = s.fields.encode(s.scratch[:0], r)
	s.filling.add(instant{r.Time.Unix(), int32(r.Time.Nanosecond())}, s.scratch)
	if s.filling.size() < s.bufferSize {
		return nil
	}
	return s.spill()
}

// Len returns the number of records.
func (s *Sorter) Len() int64 { return s.count }

// Span returns the earliest and the latest time, in UTC.
func (s *Sorter) Span() (first, last time.Time) { return s.first.UTC(), s.last.UTC() }

// Each visits every record in time order, until visit returns an error. Times are in UTC.
// The record and its slices are reused, but its strings may be kept. Each may be called again.
func (s *Sorter) Each(visit func(*Record) error) error {
	if err := s.finish(); err != nil {
		return err
	}
	if s.file != nil {
		return s.fields.decodeAhead(func(emit emitFunc) error { return merge(s.file, s.runs, emit) }, visit)
	}
	s.filling.sort()
	var r Record
	for _, e := range s.filling.entries {
		s.fields.decode(&r, instant{e.sec, e.nsec}, s.filling.record(e))
		if err := visit(&r); err != nil {
			return err
		}
	}
	return nil
}

// Close deletes the temporary file.
func (s *Sorter) Close() {
	_ = s.wait() // the records are no longer needed
	if s.file != nil {
		_ = s.file.Close()
	}
}

// spill starts to write the filling buffer as a run.
func (s *Sorter) spill() error {
	if err := s.wait(); err != nil {
		return err
	}
	s.filling, s.spare = s.spare, s.filling
	done := make(chan error, 1)
	s.writing = done
	go func() { done <- s.writeSpare() }()
	return nil
}

func (s *Sorter) writeSpare() (err error) {
	if s.file == nil {
		s.file, err = createTemp()
		if err != nil {
			return err
		}
	}
	r := run{records: len(s.spare.entries)}
	if n := len(s.runs); n > 0 {
		r.offset = s.runs[n-1].offset + s.runs[n-1].size
	}
	r.size, err = s.spare.writeRun(bufio.NewWriterSize(s.file, 256<<10))
	s.runs = append(s.runs, r)
	return err
}

// wait returns when no run is being written.
func (s *Sorter) wait() error {
	if s.writing == nil {
		return nil
	}
	err := <-s.writing
	s.writing = nil
	if err != nil {
		return fileError(err)
	}
	return nil
}

// finish moves the remaining records to the file, if there is one, and frees the buffers.
func (s *Sorter) finish() error {
	if err := s.wait(); err != nil || s.file == nil || s.filling == nil {
		return err
	}
	if len(s.filling.entries) > 0 {
		if err := errors.Join(s.spill(), s.wait()); err != nil {
			return err
		}
	}
	s.filling = nil
	s.spare = nil
	return nil
}

func fileError(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err // the file's name is of no use to the reader
	}
	return fmt.Errorf("cannot sort the logs in a temporary file in %s: %w; set %s to a writable directory with free space",
		os.TempDir(), err, tempVariable)
}
