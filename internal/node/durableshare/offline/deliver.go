package offline

import (
	"container/list"
	"errors"
	"slices"

	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/limiter"
)

// outbox has the pending entries of a partition.
type outbox struct {
	voids, settlements list.List
	// checks wait for a number until numbered is empty.
	checks, numbered list.List
	// retryAt is 0 unless all of the latest calls have failed. The partition then waits until that
	// Instant.Mono, and tries only one call of each kind.
	retryAt int64
	// owner is the partition's owner when Next last looked at it.
	owner string
}

// backingOff reports whether all of the latest calls have failed.
func (box *outbox) backingOff() bool { return box.retryAt != 0 }

func (box *outbox) queues() [4]*list.List {
	return [...]*list.List{&box.voids, &box.settlements, &box.checks, &box.numbered}
}

// anyCall returns one of the pending calls, or nil if there is none.
func (box *outbox) anyCall() *limiter.Call {
	for _, queue := range box.queues() {
		if queue.Len() > 0 {
			return &queue.Front().Value.(*entry).call
		}
	}
	return nil
}

// Batch is a list of calls for the owners, which may apply them in any order.
type Batch struct {
	// Jobs has the calls. The sender fills in their outcomes.
	Jobs    []limiter.Job
	entries []*entry
	boxes   []*outbox
	sentAt  limiter.Instant
}

// Next returns the calls to send now. A batch that has any must be passed to Answered before Next is
// called again. Next also numbers checks, which a batch includes after the next write.
func (m *Machine) Next(now limiter.Instant) *Batch {
	m.sweep(now)
	b := &Batch{sentAt: now}
	callsTo := make(map[string]int)
	firstSkipped := -1
	for range m.outboxes {
		if m.pending == 0 || len(b.Jobs) >= share.BatchSize {
			break
		}
		p := m.nextOutbox
		m.nextOutbox = (p + 1) % len(m.outboxes)
		box := m.outboxes[p]
		if box == nil || now.Mono < box.retryAt || box.anyCall() == nil {
			continue
		}

		if m.o.Owner != nil {
			box.owner = m.o.Owner(box.anyCall())
		}
		if callsTo[box.owner] >= m.lastBatch.window(box.owner) {
			if firstSkipped < 0 {
				firstSkipped = p
			}
			continue
		}

		before := len(b.Jobs)
		m.number(box, share.Sequence(p))
		m.collect(now, box, b)
		callsTo[box.owner] += len(b.Jobs) - before
	}

	if firstSkipped >= 0 {
		// Resume there, or the same partitions could fill each window with calls that always fail.
		m.nextOutbox = firstSkipped
	}
	return b
}

// number starts a partition's next batch of checks, if the previous one is answered.
func (m *Machine) number(box *outbox, seq share.Sequence) {
	if box.numbered.Len() > 0 || box.checks.Len() == 0 {
		return
	}
	batch := m.numbers.NewBatch()
	for _, e := range front(&box.checks, share.SequenceCalls) {
		// Voids go first, or the count would have a check twice for a moment, and could cross a threshold.
		if m.voidsOf[e.call.Subject] == 0 {
			e.call.Number = batch.Next(seq)
			deleteIf(m.mergeable, e.call.Subject, e)
			m.save(e)
		}
		m.enqueue(e)
	}
}

// collect adds a partition's due calls to b.
func (m *Machine) collect(now limiter.Instant, box *outbox, b *Batch) {
	most := share.SequenceCalls
	if box.backingOff() {
		// One call is enough to probe a failed owner. More would only add to its load.
		most = 1
	}
	for _, queue := range [...]*list.List{&box.voids, &box.numbered, &box.settlements} {
		for _, e := range front(queue, most) {
			m.enqueue(e) // at the end, so that a call which always fails does not block the others
			if !m.ready(e) {
				continue
			}
			call := m.callOf(now, e)
			if call == nil {
				m.remove(e)
				continue
			}
			b.Jobs = append(b.Jobs, limiter.Job{Call: call, Results: make([]limiter.Result, len(call.Charges))})
			b.entries = append(b.entries, e)
			b.boxes = append(b.boxes, box)
		}
	}
}

func (m *Machine) ready(e *entry) bool {
	switch e.call.Op {
	case limiter.Confirm:
		return e.write <= m.disk.stored // or a restart would send it under another number
	case limiter.Settle:
		return m.withReceipt(limiter.Confirm, &e.call) == nil // the check goes before its settlement
	default:
		// A crash must not bring back the share's part of a request that the owners have taken back.
		return intentOf(&e.call) == "" || m.disk.cancellation <= m.disk.stored
	}
}

// callOf returns the call that delivers e now, or nil if nothing is left of it.
func (m *Machine) callOf(now limiter.Instant, e *entry) *limiter.Call {
	if e.expired(now) {
		return nil
	}
	call := e.call
	call.Charges = slices.Clone(call.Charges)
	if call.Stamp != nil {
		call.Stamp = new(*call.Stamp)
	}
	if call.Op == limiter.Refund {
		return &call
	}
	call.Purpose = limiter.ForReconcile

	// The owner finds the period from the stamp. That fails without one, and for a window that
	// another call has opened, unless the owner keeps closed periods.
	unstamped := call.Stamp == nil
	ended := 0
	for i, u := range e.usage {
		c := &call.Charges[i]
		mayArriveLate := unstamped && u.end <= now.Wall+int64(share.SendTimeout)
		windowOver := c.Limit.Align == limiter.AlignFirst && u.end <= now.Wall && e.listedFor() == 0
		if c.Limit.Durable && (mayArriveLate || windowOver) {
			c.Cost = call.Charged      // which changes nothing
			call.ID = limiter.CallID{} // a repeat would not match these costs
			ended++
		}
	}
	opensReceipt := call.Op == limiter.Confirm && call.Receipt != limiter.ReceiptID{}
	if ended == len(e.usage) && !opensReceipt {
		return nil
	}
	return &call
}

// Answered takes the outcomes of a batch, and returns how many of its calls are done.
func (m *Machine) Answered(now limiter.Instant, b *Batch) (done int) {
	for _, box := range b.boxes {
		box.retryAt = now.Mono + int64(share.DeliveryInterval)
	}
	for i, e := range b.entries {
		switch job := &b.Jobs[i]; {
		case e.queue == nil || e.delivered:
			continue
		case job.Err == nil:
			m.applied(now, e, job.Results, b.sentAt.Wall)
		case e.refusedForGood(now, job.Err):
			m.remove(e)
		default:
			continue
		}
		b.boxes[i].retryAt = 0
		done++
	}

	m.lastBatch = b.outcome(now)
	if m.pending == 0 {
		m.lastBatch = batchOutcome{} // it says nothing about the owners' speed in the next outage
	}
	return done
}

// applied renews the share by the usage of e. The same write has the owner's count.
func (m *Machine) applied(now limiter.Instant, e *entry, results []limiter.Result, sentAt int64) {
	for i, c := range e.call.Charges {
		// The calls of a batch overlap, even if the clock has not advanced.
		m.hear(now, e.call.Subject, &c, &results[i], sentAt-1, e.call.Op == limiter.Confirm)
	}
	if m.firstAttempt(now, &e.call) != e {
		m.remove(e)
		return
	}
	m.release(e)
	e.delivered = true
	if stamp := e.call.Stamp; stamp != nil { // only the ID is needed now, and the key may be erased
		stamp.Key = ""
		stamp.Label = ""
	}
	m.enqueue(e)
	m.save(e)
}

// refusedForGood reports whether e is a settlement whose receipt the owner has dropped, and whose holder
// could not try for any longer either.
func (e *entry) refusedForGood(now limiter.Instant, err error) bool {
	expired := now.Wall-e.at > int64(limiter.ReceiptLife)
	return e.call.Op == limiter.Settle && expired && errors.Is(err, limiter.ErrFull)
}

// OldestPending returns the earliest time of a check for which a call is pending, or now.
func (m *Machine) OldestPending(now limiter.Instant) int64 {
	oldest := now.Wall
	for _, box := range m.outboxes {
		if box == nil {
			continue
		}
		for _, queue := range box.queues() {
			for _, e := range front(queue, queue.Len()) {
				oldest = min(oldest, e.at, checkedAt(now, &e.call))
			}
		}
	}
	return oldest
}
