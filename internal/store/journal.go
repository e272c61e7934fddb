package store

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/murmurate/murmurate/internal/store/wal"
)

const (
	// logName is the directory of the log.
	logName = "murmurate.wal"
	// memberPrefix and a cluster hash begin the keys of the parts of a member record, in Placement.
	memberPrefix = "member-"
)

// Journal is the stored state of one node. It is safe for concurrent use.
type Journal struct {
	path    string   // of the log
	lock    *os.File // holds the lock of the data directory
	log     *wal.Log
	trouble trouble
	backlog backlog

	mu     sync.Mutex // held during a commit
	closed bool
}

// Open opens the journal in dir. It creates the directory and the journal if necessary,
// accessible only to their owner, and migrates the file of an earlier release. It reports damage
// to log, which may be nil. If the directory cannot be used, the error names it and wraps the
// cause, such as [ErrLocked].
func Open(dir string, log *slog.Logger) (*Journal, error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	j := &Journal{path: filepath.Join(dir, logName)}
	if err := j.open(dir, log); err != nil {
		err = errors.Join(err, j.release())
		return nil, fmt.Errorf("data directory %s: %w", dir, err)
	}
	return j, nil
}

func (j *Journal) open(dir string, log *slog.Logger) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	j.lock, err = openAndLock(filepath.Join(dir, lockName), os.O_CREATE)
	if err != nil {
		return err
	}
	if err := prepare(dir, log); err != nil {
		return err
	}

	var damage error
	j.log, damage, err = wal.Open(j.path, log)
	if err != nil || damage == nil {
		return err
	}

	log.Error("the stored data is damaged; the intact records are used. Peers supply the others; on a lone node, restore a backup", "dir", j.path, "damage", damage)
	if err := j.repair(damage); err != nil {
		return fmt.Errorf("%s is damaged (%w) and cannot be repaired: %w; no further record is lost, so free space or repair the disk and start again", j.path, damage, err)
	}
	return nil
}

// repair rewrites a damaged log without the member records, which promise complete copies and
// may have an outdated vote. The node then joins as a new member, and its counts are merged
// with its peers' instead of replacing them.
func (j *Journal) repair(damage error) error {
	if err := recordLoss(filepath.Dir(j.path), damage); err != nil {
		return err
	}

	drop := func(r wal.Record) bool {
		isMember := Bucket(r.Bucket) == Placement && strings.HasPrefix(string(r.Key), memberPrefix)
		isEarlierLoss := Bucket(r.Bucket) == runningBucket && string(r.Key) == lossKey // the report begins anew
		return isMember || isEarlierLoss || Bucket(r.Bucket) == repairBucket
	}
	marker := wal.Record{Bucket: []byte(repairBucket), Key: []byte(repairKey), Value: []byte{1}}
	return j.log.Compact(drop, marker)
}

// Close writes the records passed to PutSoon, and unlocks the directory. It waits for a Put in
// progress.
func (j *Journal) Close() error {
	_ = j.writeBacklog() // nothing that is still unwritten was acknowledged
	return j.release()
}

// release closes the log and unlocks the directory. It is idempotent.
func (j *Journal) release() (err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return nil
	}
	j.closed = true
	if j.log != nil {
		err = j.log.Close()
	}
	if j.lock != nil {
		err = errors.Join(err, unlockAndClose(j.lock))
	}
	return err
}

// exists reports whether there is a file at path.
func exists(path string) (bool, error) {
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
