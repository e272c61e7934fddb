package store

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// troubleLogInterval is the least time between two log lines about disk failures.
const troubleLogInterval = time.Minute

// slowFor is how long a write that missed a call's deadline is reported.
const slowFor = 10 * time.Second

// errSlow is returned when a wait for the disk times out.
var errSlow = errors.New("the disk did not finish writing within the deadline: use a faster disk, or remove cluster.deadline if it is set")

// trouble holds the reasons why the next process may not find what this one writes.
type trouble struct {
	mu     sync.Mutex
	lost   error // the log was removed or replaced
	failed error // the error of the last write
	// slowUntil is when the latest write that missed a call's deadline stops being reported.
	slowUntil time.Time
	failures  uint64 // writes that have failed
	loggedAt  time.Time
}

// Trouble returns an error if writes cannot be relied on: the last write failed, a recent one
// was too slow for a call, or the log has been removed or replaced, so that new records will be
// lost when the process ends. The log's location is checked once a second while a node
// uses the journal. Trouble returns nil if no problem is known.
func (j *Journal) Trouble() error {
	j.trouble.mu.Lock()
	defer j.trouble.mu.Unlock()
	err := errors.Join(j.trouble.lost, j.trouble.failed)
	if time.Now().Before(j.trouble.slowUntil) {
		return errors.Join(err, errSlow)
	}
	return err
}

// FailedWrites returns how many writes have failed since the journal was opened.
func (j *Journal) FailedWrites() uint64 {
	j.trouble.mu.Lock()
	defer j.trouble.mu.Unlock()
	return j.trouble.failures
}

// timedOut records that a call gave up waiting for a write.
func (j *Journal) timedOut() {
	j.trouble.mu.Lock()
	defer j.trouble.mu.Unlock()
	j.trouble.slowUntil = time.Now().Add(slowFor)
}

// checkLocation records whether the log is still where it was opened.
func (j *Journal) checkLocation() {
	err := j.log.Check()
	j.trouble.mu.Lock()
	defer j.trouble.mu.Unlock()
	j.trouble.lost = err
}

// recordWrite records the outcome of a write, and returns err.
func (j *Journal) recordWrite(err error) error {
	j.trouble.mu.Lock()
	defer j.trouble.mu.Unlock()
	j.trouble.failed = nil
	if err != nil {
		j.trouble.failures++
		j.trouble.failed = fmt.Errorf("the last write to %s failed: %w", j.path, err)
	}
	return err
}

// checkDisk checks the log's location, and logs any trouble.
func (j *Journal) checkDisk(log *slog.Logger) {
	j.checkLocation()
	err := j.Trouble()
	if err != nil && j.trouble.logIsDue() {
		log.Error("cannot store data in the data directory; the node keeps running", "error", err)
	}
}

// logIsDue returns true at most once in troubleLogInterval.
func (t *trouble) logIsDue() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.loggedAt) < troubleLogInterval {
		return false
	}
	t.loggedAt = time.Now()
	return true
}
