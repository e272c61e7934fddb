package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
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

// backlog holds changes that no caller waits for. They are part of every
// transaction until one succeeds.
type backlog struct {
	mu      sync.Mutex
	changes *changes // a pointer keeps Journal comparable
}

func (b *backlog) add(c changes) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changes == nil {
		b.changes = &changes{}
	}
	b.changes.add(c)
}

func (b *backlog) take() changes {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changes == nil {
		return nil
	}
	c := *b.changes
	b.changes = nil
	return c
}

// putBack returns what take gave. Changes added since then win.
func (b *backlog) putBack(c changes) {
	if c == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changes != nil {
		c.add(*b.changes)
	}
	b.changes = &c
}

// failedCommit is a transaction that may be in the file although it failed.
type failedCommit struct {
	id uint64
	// visible is set once its meta page is known to have been written.
	visible bool
}

// commit writes the backlog and then c in one transaction. With a nil c it
// only catches up on the backlog and on a pending rollback.
func (j *Journal) commit(c changes) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return j.wrote(berrors.ErrDatabaseNotOpen)
	}
	if err := j.rollBack(); err != nil {
		return j.wrote(err)
	}
	earlier := j.backlog.take()
	if len(earlier)+len(c) == 0 {
		return nil
	}
	var id uint64
	err := j.db.Update(func(tx *bbolt.Tx) error {
		id = uint64(tx.ID())
		return errors.Join(earlier.apply(tx), c.apply(tx))
	})
	if err != nil {
		j.backlog.putBack(earlier)
		if id != 0 {
			j.failed = &failedCommit{id: id}
			_ = j.rollBack() // if it fails, the next commit tries again and reports it
		}
	}
	return j.wrote(err)
}

// rollBack removes a failed transaction from the file.
//
// When the last sync of a commit fails, bbolt returns an error but goes on from
// the new meta page, which is in the page cache and may never reach the disk.
// The refused change would be visible after a restart, and the next transaction
// would overwrite pages that the meta page on disk still refers to. So the
// previous meta is copied over the new one and synced before any other write.
func (j *Journal) rollBack() error {
	f := j.failed
	if f == nil {
		return nil
	}
	heads := make([]byte, 2*pageBytes)
	if _, err := j.file.ReadAt(heads, 0); err != nil {
		return err
	}
	bad, good := f.id%2*pageBytes, (f.id+1)%2*pageBytes
	if m, err := parseMeta(heads[bad:]); f.visible || err != nil || m.transaction == f.id {
		f.visible = true
		if _, err := j.file.WriteAt(heads[good+headerBytes:][:metaBytes], int64(bad+headerBytes)); err != nil {
			return err
		}
		if err := j.file.Sync(); err != nil {
			return err
		}
		if err := j.reopen(); err != nil {
			return err
		}
	}
	j.failed = nil
	return nil
}

// reopen makes bbolt rebuild its list of free pages from the file.
func (j *Journal) reopen() error {
	if now, err := os.Stat(j.path); err != nil || !os.SameFile(now, j.opened) {
		return fmt.Errorf("%s was removed or replaced; restart the node", j.path)
	}
	if err := j.db.Close(); err != nil {
		return err
	}
	db, err := bbolt.Open(j.path, 0o600, options(false))
	if err != nil {
		return lockError(err)
	}
	j.db = db
	return nil
}

func (c changes) apply(tx *bbolt.Tx) error {
	for name, records := range c {
		if err := putRecords(tx, name, records); err != nil {
			return err
		}
	}
	return nil
}

// putRecords writes records and updates the checksum of their bucket.
func putRecords(tx *bbolt.Tx, name Bucket, records map[string][]byte) error {
	b, err := tx.CreateBucketIfNotExists([]byte(name))
	if err != nil {
		return err
	}
	totals, err := tx.CreateBucketIfNotExists([]byte(sums))
	if err != nil {
		return err
	}
	sum := sumOf(totals.Get([]byte(name)))
	// bbolt splits pages only at commit, so unordered inserts take quadratic time.
	for _, key := range slices.Sorted(maps.Keys(records)) {
		sum ^= sumOf(b.Get([]byte(key)))
		if value := records[key]; value == nil {
			err = b.Delete([]byte(key))
		} else {
			sealed := seal(string(name), key, value)
			sum ^= sumOf(sealed)
			err = b.Put([]byte(key), sealed)
		}
		if err != nil {
			return err
		}
	}
	return totals.Put([]byte(name), binary.BigEndian.AppendUint64(nil, sum))
}
