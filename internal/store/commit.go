package store

import (
	"iter"
	"maps"
	"sync"

	"github.com/murmurate/murmurate/internal/store/wal"
)

// changes are records to write, by bucket and key. A nil value deletes a record.
type changes map[Bucket]map[string][]byte

// add copies other into c, replacing records with the same key.
func (c changes) add(other changes) {
	for name, records := range other {
		if c[name] == nil {
			c[name] = make(map[string][]byte, len(records))
		}
		maps.Copy(c[name], records)
	}
}

// records yields the changes.
func (c changes) records(yield func(wal.Record) bool) {
	for name, records := range c {
		bucket := []byte(name)
		for key, value := range records {
			if !yield(wal.Record{Bucket: bucket, Key: []byte(key), Value: value}) {
				return
			}
		}
	}
}

// backlog holds changes that no caller waits for. They are part of every
// commit until one succeeds.
type backlog struct {
	mu      sync.Mutex
	changes changes
}

func (b *backlog) add(c changes) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changes == nil {
		b.changes = changes{}
	}
	b.changes.add(c)
}

// take empties the backlog and returns its changes, or nil.
func (b *backlog) take() changes {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := b.changes
	b.changes = nil
	return c
}

// putBack restores the changes that take returned. Changes added since then take precedence.
func (b *backlog) putBack(c changes) {
	if c == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	c.add(b.changes)
	b.changes = c
}

// writeBacklog commits the backlog, if there is one, and finishes rolling back a failed commit.
func (j *Journal) writeBacklog() error { return j.commit(nil) }

// commit atomically appends the backlog and then records, which may be nil, to the log.
func (j *Journal) commit(records iter.Seq[wal.Record]) error {
	j.mu.Lock()
	defer j.mu.Unlock()

	earlier := j.backlog.take()
	err := j.log.Append(func(yield func(wal.Record) bool) {
		for r := range earlier.records {
			if !yield(r) {
				return
			}
		}
		if records != nil {
			records(yield)
		}
	})

	if err != nil {
		j.backlog.putBack(earlier)
	} else if earlier == nil && records == nil {
		return nil // nothing was written, so nothing is known about the disk
	}
	return j.recordWrite(err)
}
