package ledger

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// Do is [Machine.Decide]. It does not wait. If kept is not nil, the caller must call it and leave results
// alone until it returns. They are the answer if it returns nil.
func (r *Runner) Do(call *limiter.Call, results []limiter.Result) (kept cluster.Kept, err error) {
	c, err := r.decide(call, results)
	switch {
	case c != nil:
		call = c.Call
	case errors.Is(err, ErrDiskSuspect):
		call = limiter.CloneCall(call)
	default:
		return nil, err
	}
	return func(within time.Duration) error { return r.complete(c, call, results, within) }, nil
}

func (r *Runner) decide(call *limiter.Call, results []limiter.Result) (*Pending, error) {
	// Without a disk, the IDs of adjustments are kept in memory, like the counters that they change.
	if r.store == nil && slices.ContainsFunc(call.Charges, IsDurable) {
		return nil, errNoStore
	}
	return r.start(func(m *Machine, now limiter.Instant) (*Pending, error) { return m.Decide(now, call, results) })
}

// complete waits for c, and decides the call again if it must. c is nil after ErrDiskSuspect.
func (r *Runner) complete(c *Pending, call *limiter.Call, results []limiter.Result, within time.Duration) error {
	deadline := time.Duration(r.system.Now().Mono) + within
	for {
		again, err := r.awaitAttempt(c, within)
		if !again {
			return err
		}
		c, err = r.decide(call, results)
		if c == nil && !errors.Is(err, ErrDiskSuspect) {
			return err
		}
		within = deadline - time.Duration(r.system.Now().Mono)
	}
}

// awaitAttempt waits for c, or for the disk if c is nil. It reports whether the call must then be decided again.
func (r *Runner) awaitAttempt(c *Pending, within time.Duration) (again bool, err error) {
	if c == nil {
		waitForDisk := r.Sync()
		err = waitForDisk(within)
		return err == nil, err
	}
	err = r.await(c, within)
	if err == nil {
		r.recycle(c) // a call that has failed may still be rolled back
	}
	return errors.Is(err, ErrAgain), err
}

// recycle needs no lock, because the machine has let go of c, and the pool is safe for concurrent use.
func (r *Runner) recycle(c *Pending) {
	if c.memory != nil {
		r.machine.callMemory.Put(c.memory)
		c.memory = nil
	}
}

// Commit runs a step that may make a record, such as [Machine.Restore]. It returns a function that waits
// for the record, or nil if there is none.
func (r *Runner) Commit(step func(*Machine, limiter.Instant) (*Pending, error)) (cluster.Kept, error) {
	c, err := r.start(step)
	if c == nil {
		return nil, err
	}
	return func(within time.Duration) error { return r.await(c, within) }, nil
}

// Sync returns a function that waits until all changes so far are on this node's disk.
func (r *Runner) Sync() cluster.Kept {
	c, err := r.start(func(m *Machine, _ limiter.Instant) (*Pending, error) { return m.Sync(), nil })
	return func(within time.Duration) error {
		switch {
		case err != nil:
			return err
		case !r.system.Wait(c.done, within):
			r.timedOut(within)
			return fmt.Errorf("%w: %w", cluster.ErrNotKept, errSlowDisk)
		case c.Err != nil:
			return fmt.Errorf("%w: %w", cluster.ErrNotKept, c.Err)
		}
		return nil
	}
}

// start runs a step, and prepares the Pending that it may return for a wait.
func (r *Runner) start(step func(*Machine, limiter.Instant) (*Pending, error)) (c *Pending, err error) {
	r.Step(func(m *Machine, now limiter.Instant) {
		if r.closed {
			err = errClosed
			return
		}
		c, err = step(m, now)
		if c != nil && c.done == nil {
			c.done = make(chan struct{})
		}
	})
	return c, err
}

// await returns the outcome of c. It abandons c if that takes longer than within.
func (r *Runner) await(c *Pending, within time.Duration) error {
	if r.system.Wait(c.done, within) {
		return c.Err
	}
	var slowDisk bool
	r.Step(func(m *Machine, now limiter.Instant) { slowDisk = m.Abandon(now, c) })
	if slowDisk {
		r.timedOut(within)
	}
	return c.Err
}

// timedOut follows a wait for the disk that was given up after the given time.
func (r *Runner) timedOut(after time.Duration) {
	// A call that had little time left, or waited mostly for the processor, is no evidence of a slow disk.
	const slowWrite = 20 * time.Millisecond
	began := r.writeBegan.Load()
	if began == 0 {
		return // no write is in progress
	}
	writingFor := time.Duration(r.system.Now().Mono - began)
	if writingFor >= max(after/2, slowWrite) {
		r.store.TimedOut()
	}
}
