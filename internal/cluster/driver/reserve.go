package driver

import (
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// A durable call reserves its units before it is decided. The reservation is a mark in the
// journals of the owner and of every replica, so the loss of one disk costs no count.

// markWriter changes the marks of one partition on those disks. Its methods need the ledger's
// lock. They do nothing if the node is no longer the owner: a call finds that out when it is decided.
type markWriter struct {
	owner     *Owner
	ledger    *ledger
	partition int
	// forReset is set if no crash may undo a lowered mark.
	forReset bool
}

// advance is a mark that the replicas were sent ahead of need. Calls below it send none.
type advance struct {
	limiter.Window
	// pending is nil once they are known to have stored it.
	pending *confirmation
}

const (
	// An advance is a limit's Count divided by advanceDivisor, as in the journal.
	advanceDivisor = 1000
	// maxAdvances bounds the advances of one partition.
	maxAdvances = 256
)

// advanceBasis returns the count of which a part is stored ahead of need. It is 0 for a billed
// limit, because a crash charges that part.
func advanceBasis(l *limiter.Limit) int64 {
	if l.Billed() {
		return 0
	}
	return l.Count
}

// lockMarks locks the ledger of a partition. The caller unlocks it.
func (o *Owner) lockMarks(p int) markWriter {
	if d := o.driver; d != nil && !o.table.Has(p) {
		if r := d.published.Load(); r != nil && r.Role(ownership.Primary, p) == ownership.Owner {
			d.ensureOpen(o.table, p)
		}
	}
	return markWriter{owner: o, ledger: o.ledgers.lock(p), partition: p}
}

// owns reports whether the node has the partition. The driver closes it only under the ledger's lock.
func (m markWriter) owns() bool { return m.owner.driver == nil || m.owner.table.Has(m.partition) }

// raise makes a counter's mark at least w, and appends to writes what to wait for. count is from advanceBasis.
func (m markWriter) raise(writes []base.Kept, id limiter.CounterID, w limiter.Window, count int64) []base.Kept {
	d := m.owner.driver
	switch {
	case !m.owns():
		return writes
	case d != nil && d.ctx.Err() != nil:
		return append(writes, func(time.Duration) error { return errClosed })
	}
	writes = appendWrites(writes, m.owner.journal.Keep(id, w, count))
	if !m.replicated() {
		return writes
	}
	return appendWrites(writes, m.raiseAtReplicas(id, w, count).kept())
}

func (m markWriter) replicated() bool {
	d := m.owner.driver
	return d != nil && d.published.Load().Replicated(m.partition)
}

func (m markWriter) raiseAtReplicas(id limiter.CounterID, w limiter.Window, count int64) *confirmation {
	advances := m.ledger.advancesOf(m.partition)
	if a, ok := (*advances)[id]; ok && a.End == w.End && a.Used >= w.Used {
		if a.pending != nil && a.pending.kept() == nil {
			a.pending = nil
			(*advances)[id] = a
		}
		if !a.pending.failed() {
			return a.pending
		}
	}
	ahead := limiter.Window{Used: w.Used + max(count/advanceDivisor-1, 0), End: w.End}
	c := m.send(markChange{mark: mark{id, ahead}})
	if ahead != w {
		if *advances == nil || len(*advances) == maxAdvances {
			*advances = make(map[limiter.CounterID]advance)
		}
		(*advances)[id] = advance{ahead, c}
	}
	return c
}

// lower makes a counter's mark w. It returns nil if there is nothing to wait for.
func (m markWriter) lower(id limiter.CounterID, w limiter.Window, count int64) base.Kept {
	d := m.owner.driver
	switch {
	case !m.owns():
		return nil
	case d != nil && d.ctx.Err() != nil:
		return func(time.Duration) error { return errClosed }
	}
	delete(*m.ledger.advancesOf(m.partition), id)
	change := markChange{mark{id, w}, true}
	lowered := m.owner.journal.Lower(id, change.window, count)
	if !m.replicated() {
		return lowered
	}
	return joinWrites(lowered, m.send(change).kept())
}

// send queues a change for the replicas.
func (m markWriter) send(change markChange) *confirmation {
	d := m.owner.driver
	w, _, _ := d.published.Load().Header(ownership.Primary, m.partition, ownership.Durable)
	w.Partition = m.partition // even if the node has just lost it
	c := newConfirmation(w)
	c.mark, c.request.Mark = change, &c.mark
	c.needsCopy = m.forReset
	if l := m.ledger; l.grouping {
		c.tentative = l.isTentative(change.ID)
		c.request.joined = len(l.group) > 0
		l.group = append(l.group, c)
	} else {
		d.outbox.add(c)
	}
	return c
}

// outbox has the changes of marks that are not on a stream yet. It lets calls go on without the
// driver's lock, which is then taken once for all of them.
type outbox struct {
	mu    sync.Mutex
	queue []*confirmation
	due   chan struct{} // has room for one signal to the sender
}

func (b *outbox) add(changes ...*confirmation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.queue = append(b.queue, changes...); len(b.queue) == len(changes) {
		base.Signal(b.due)
	}
}

func (b *outbox) take() (queue []*confirmation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	queue, b.queue = b.queue, nil
	return queue
}

// deletedRecords returns the queued deletions of a partition's call records.
func (b *outbox) deletedRecords(p int) (deletions []markChange) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.queue {
		if c.request.Partition == p && c.mark.Lower && c.mark.ID.IsCallRecord() {
			deletions = append(deletions, c.mark)
		}
	}
	return deletions
}

// markSender sends the queued marks whenever the outbox has any, until Close.
func (d *Driver) markSender() {
	for {
		select {
		case <-d.ctx.Done():
			return
		case <-d.outbox.due:
			runtime.Gosched()   // so that the calls that are ready to run share this update
			d.update(func() {}) // every update begins with sendMarks
		}
	}
}

// sendMarks puts the outbox on the streams.
func (d *Driver) sendMarks() {
	queue := d.outbox.take()
	if slices.ContainsFunc(queue, func(c *confirmation) bool { return c.mark.Lower }) {
		d.flush(ownership.Primary) // the replicas' copies must have the reset or refund too
	}
	for _, c := range queue {
		w, replicas, owns := d.authority().Header(ownership.Primary, c.request.Partition, ownership.Durable)
		if !owns || w.Term != c.request.Term || len(replicas) == 0 {
			c.finish(nil) // the next owner stores the counts that it is handed
			continue
		}
		c.request.Write = w
		d.askAll(replicas, c)
	}
}
