package ledger

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// ErrAgain means that a call has changed nothing, and is to be decided again.
var ErrAgain = errors.New("the call must be decided again")

// The reasons why a record is in doubt, apart from errors of this node's disk.
var (
	errSlowDisk    = errors.New("the disk did not finish writing within the deadline: use a faster disk, or remove cluster.deadline if it is set")
	errUnconfirmed = errors.New("the standby has not confirmed the change")
	errStandbyDisk = errors.New("the standby cannot write to its disk")
	errDeposed     = errors.New("another member has taken over")
)

// Pending is a call that waits until the records up to its own are stored.
//
// These invariants hold:
//
//   - It finishes once, and Err does not change afterwards.
//   - Machine.waiting has the calls of a partition in the order in which they were decided.
//   - A call that has failed stays there until it is rolled back, or can no longer be.
//   - A call is rolled back only after all later calls of its subject, because it puts back whole values.
type Pending struct {
	// Err is the outcome. It is valid once Finished is set.
	Err      error
	Finished bool
	// Call is a copy of the call, or nil if there is none.
	Call *limiter.Call
	// done is the Runner's.
	done chan struct{}
	// memory holds Call and replaced. It is nil without a call.
	memory *callMemory

	write    ownership.Write
	sequence uint64
	// undoneIDs is that of the holding at the time of the record.
	undoneIDs uint64
	// batch is the number of the batch that has the record.
	batch uint64
	// replicas are the members that must confirm it, and confirmed those that have.
	replicas, confirmed []ownership.ID

	// replaced has the entries as they were before the call.
	replaced []Entry
	// charged is set for a check that was charged at decidedAt.
	charged   bool
	decidedAt int64
	// denied is set for a denial without changes. It waits only to see whether earlier calls count.
	denied bool
	// final is set if the call cannot be rolled back.
	final bool
}

// callMemory is what a waiting call needs besides its Pending. It is reused after the call has succeeded.
type callMemory struct {
	call     limiter.CallBuffer
	replaced []Entry
}

// await returns the Pending of a published record.
func (d *draft) await() *Pending {
	c := &Pending{
		write:     d.write,
		sequence:  d.h.version.head.Sequence,
		undoneIDs: d.h.undoneIDs,
		batch:     d.m.disk.taken + 1,
		replicas:  d.replicas,
		charged:   d.charged,
		decidedAt: d.now.Wall,
		final:     d.call == nil, // only calls are rolled back
	}
	if d.call != nil {
		c.memory = d.m.callMemory.Get().(*callMemory)
		c.memory.replaced = append(c.memory.replaced[:0], d.replaced...)
		c.Call = c.memory.call.Copy(d.call)
		c.replaced = c.memory.replaced
	}
	d.m.waiting[d.h.partition] = append(d.m.waiting[d.h.partition], c)
	return c
}

func (c *Pending) isOf(subject limiter.Subject) bool {
	return c.Call != nil && c.Call.Subject == subject
}

func (m *Machine) finish(c *Pending, err error) {
	if !c.Finished {
		c.Finished = true
		c.Err = err
		m.finished = append(m.finished, c)
	}
}

// TakeFinished returns the calls that have finished since it was last called. The slice is valid
// until the next step.
func (m *Machine) TakeFinished() []*Pending {
	finished := m.finished
	m.finished = m.finished[:0]
	return finished
}

// waitingPartitions is sorted, so that a simulation can be replayed.
func (m *Machine) waitingPartitions() []int {
	partitions := slices.AppendSeq(make([]int, 0, len(m.waiting)), maps.Keys(m.waiting))
	slices.Sort(partitions)
	return partitions
}

// stopWaiting removes the calls of a partition for which remove returns true.
func (m *Machine) stopWaiting(p int, remove func(*Pending) bool) {
	if rest := slices.DeleteFunc(m.waiting[p], remove); len(rest) > 0 {
		m.waiting[p] = rest
	} else {
		delete(m.waiting, p)
	}
}

func (m *Machine) isStored(c *Pending) bool {
	for _, id := range c.replicas {
		if !slices.Contains(c.confirmed, id) {
			return false
		}
	}
	return c.batch <= m.disk.stored
}

// finishStored lets the calls of a partition succeed that are on all disks.
func (m *Machine) finishStored(p int) {
	// A call can overtake one that still waits for a former replica. It was decided on top of that
	// one, whose rollback would erase both.
	overtaken := false
	for _, c := range slices.Backward(m.waiting[p]) {
		c.final = c.final || overtaken
		overtaken = overtaken || m.isStored(c)
	}
	m.stopWaiting(p, func(c *Pending) bool {
		stored := m.isStored(c)
		if stored {
			h := m.holdings[p]
			h.storedUndoneIDs = max(h.storedUndoneIDs, c.undoneIDs)
			m.finish(c, nil)
		}
		return stored
	})
}

// Abandon fails a call whose time has run out, and rolls it back if it can. It reports whether
// the call was still waiting for this node's disk.
func (m *Machine) Abandon(now limiter.Instant, c *Pending) (slowDisk bool) {
	if c.Finished {
		return false
	}
	cause := errUnconfirmed
	slowDisk = c.batch > m.disk.stored
	if slowDisk {
		cause = errSlowDisk
		m.disk.suspect = true
	}
	m.failWhere(now, c.write.Partition, cause, func(other *Pending) bool { return other == c })
	return slowDisk
}

// failWhere fails some calls of a partition, and rolls back those that no waiting call depends on.
func (m *Machine) failWhere(now limiter.Instant, p int, cause error, selects func(*Pending) bool) {
	var subjects []limiter.Subject
	for _, c := range m.waiting[p] {
		if c.Finished || !selects(c) {
			continue
		}
		if c.denied {
			// A denial has changed nothing, so it is not in doubt.
			m.finish(c, fmt.Errorf("%w: %w", cluster.ErrNotKept, cause))
			continue
		}
		// Even a record that is rolled back can count, if a crash prevents the rollback.
		m.finish(c, fmt.Errorf("%w: %w", cluster.ErrInDoubt, cause))
		if c.Call != nil && !slices.Contains(subjects, c.Call.Subject) {
			subjects = append(subjects, c.Call.Subject)
		}
	}
	for _, subject := range subjects {
		m.rollBack(now, p, subject)
	}
	m.stopWaiting(p, func(c *Pending) bool { return c.Finished && (c.final || c.denied) })
}
