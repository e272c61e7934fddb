package journal

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// complainEvery is how often the log is told that the file cannot be relied on.
const complainEvery = time.Minute

// slowFor is how long a write that missed a call's deadline is reported.
const slowFor = 10 * time.Second

// trouble is why the next process will not find what this one writes.
type trouble struct {
	mu     sync.Mutex
	lost   error // the file is not where it was
	failed error // the last write
	// slowUntil is when the latest write that missed a call's deadline stops being reported.
	slowUntil time.Time
	failures  uint64 // writes that have failed
}

// Trouble is why what is written cannot be relied on, as far as was seen: the last
// write failed, a recent one was too slow for a call, or within the last second the file was not there any more, so
// that all it gets ends with the process. Nil: all is well.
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

// look checks that the log is where it was opened.
func (j *Journal) look() {
	err := j.log.Check()
	j.trouble.mu.Lock()
	defer j.trouble.mu.Unlock()
	j.trouble.lost = err
}

// wrote takes in what became of a write, and returns it.
func (j *Journal) wrote(err error) error {
	j.trouble.mu.Lock()
	defer j.trouble.mu.Unlock()
	j.trouble.failed = nil
	if err != nil {
		j.trouble.failures++
		j.trouble.failed = fmt.Errorf("the last write to %s failed: %w", j.path, err)
	}
	return err
}

// watch looks after the file, and tells the log of what it sees.
func (c *Counters) watch() {
	c.records.journal.look()
	err := c.records.journal.Trouble()
	if now := time.Now(); err != nil && now.Sub(c.complained) >= complainEvery {
		c.complained = now
		c.log.Error("cannot store data in the data directory; the node keeps running", "error", err)
	}
}
