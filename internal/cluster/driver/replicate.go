package driver

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/replication"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

var errUnconfirmed = fmt.Errorf("%w: the standby has not confirmed the change", base.ErrNotKept)

// flush queues the changed counters of a scope for their replicas.
func (d *Driver) flush(scope ownership.Scope) {
	if r, t := d.authority(), d.scopes[scope]; t != nil && t.tracking {
		d.sendChanges(r, scope, replication.Flush{})
	}
}

// closePartition stops the table from deciding a partition, and queues its last changes for
// the replicas. It goes by the published authority, in which the node is still the owner.
func (d *Driver) closePartition(scope ownership.Scope, p int) {
	t := d.scopes[scope]
	if !t.owned.Has(p) {
		return
	}
	d.sendChanges(d.published.Load(), scope, replication.Flush{Closes: true, Partition: p})
}

// changeBatch collects the changes for one replica.
type changeBatch struct {
	changesItem
	bytes int // of the states
}

var changeBatches = sync.Pool{New: func() any { return new(changeBatch) }}

// takesEdits reports whether the changes of a partition may be sent as edits.
func (d *Driver) takesEdits(r *routing, scope ownership.Scope, p int) bool {
	if r.Apart(scope) {
		return false // the apartTable has nothing to apply them to
	}
	_, replicas, _ := r.Header(scope, p, ownership.Available)
	for _, id := range replicas {
		if s := d.streams[id]; s == nil || !d.can(s, canApplyEdits) {
			return false
		}
	}
	return true
}

// sendChanges runs a flush of a scope's table, and queues the changes for the replicas.
func (d *Driver) sendChanges(r *routing, scope ownership.Scope, flush replication.Flush) {
	t := d.scopes[scope]
	batches := make(map[ownership.ID]*changeBatch)
	enqueue := func(id ownership.ID, b *changeBatch) {
		if s := d.replicaStream(r, scope, id); s != nil {
			d.enqueue(s, &b.changesItem) // which encodes it at once
		}
		delete(batches, id)
		clear(b.Changes)
		b.Changes = b.Changes[:0]
		b.bytes = 0
		changeBatches.Put(b)
	}
	flush.TakesEdits = func(p int) bool { return d.takesEdits(r, scope, p) }
	flush.Visit = func(p int, state []byte) {
		t.lastChange[p]++
		d.noteChanges(r, scope, p, state)
		if len(state) >= worthAPause && !d.takesEdits(r, scope, p) {
			d.noteFlushed(len(state))
		}
		w, replicas, _ := r.Header(scope, p, ownership.Available)
		for _, id := range replicas {
			b := batches[id]
			if b == nil {
				b = changeBatches.Get().(*changeBatch)
				b.Scope, b.Version, batches[id] = scope, w.Version, b
			}
			b.Changes = append(b.Changes, change{Partition: p, Term: w.Term, Number: t.lastChange[p], State: state})
			b.bytes += len(state)
			if b.bytes >= fullMessageBytes {
				enqueue(id, b)
			}
		}
	}
	t.owned.Flush(d.o.Clock.Now(), flush)
	for id, b := range batches {
		enqueue(id, b)
	}
}

// replicaStream returns the stream to a replica, or nil if that is broken in this epoch.
func (d *Driver) replicaStream(r *routing, scope ownership.Scope, id ownership.ID) *stream {
	c := r.Config(scope)
	if s := d.streamTo(c.Member(id).Process); s != nil && s.broken[scope] != c.Version {
		return s
	}
	return nil
}

// changesPerPrefetch is how many changes a replica prefetches in one loop. Nearly every change
// misses the CPU cache, and in a short loop the processor overlaps those misses.
const changesPerPrefetch = 32

// receiveChanges applies the changes of the partitions that this node replicates for their sender.
func (d *Driver) receiveChanges(from ownership.Process, it *changesItem) {
	r, t, now := d.authority(), d.scopes[it.Scope], d.o.Clock.Now()
	if !r.Continues(ownership.Write{From: from, Scope: it.Scope, Version: it.Version}, d.self) {
		return
	}
	current := it.Changes[:0]
	for _, c := range it.Changes {
		if r.Follows(it.Scope, c.Partition, c.Term) {
			d.catchUp(c.Partition)
			t.move(now, c.Partition, inReplicas)
			if !it.Full {
				d.noteChanges(r, it.Scope, c.Partition, c.State)
			}
			current = append(current, c)
		}
	}
	for changes := range slices.Chunk(current, changesPerPrefetch) {
		for _, c := range changes {
			t.replicas.PrefetchChanges(c.State)
		}
		for i := range changes {
			d.applyChange(now, from, it, &changes[i])
		}
	}
}

// confirmation collects the replies of a partition's replicas to one request.
type confirmation struct {
	request requestItem
	// missing counts the replies that are still needed.
	missing int
	// giveUp is when to stop asking replicas that are behind, or 0 if none has been.
	giveUp ownership.Time

	// Callers read these without the driver's lock. err is set before done is closed.
	done chan struct{}
	err  error
}

func newConfirmation(w ownership.Write) *confirmation {
	return &confirmation{request: requestItem{Write: w}, done: make(chan struct{})}
}

func (c *confirmation) answer(ok bool) {
	c.missing--
	switch {
	case c.missing < 0:
	case !ok:
		c.finish(errUnconfirmed)
	case c.missing == 0:
		c.finish(nil)
	}
}

func (c *confirmation) finish(err error) {
	c.missing = 0
	c.err = err
	close(c.done)
}

func (c *confirmation) ended() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// failed reports whether c, which may be nil, has ended without success.
func (c *confirmation) failed() bool { return c != nil && c.ended() && c.err != nil }

// kept returns a function that waits for c, or nil if c is nil or has succeeded.
func (c *confirmation) kept() base.Kept {
	if c == nil || (c.ended() && c.err == nil) {
		return nil
	}
	return c.wait
}

func (c *confirmation) wait(within time.Duration) error {
	if c.ended() {
		return c.err
	}
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case <-c.done:
		return c.err
	case <-timer.C:
		return errUnconfirmed
	}
}

// request has a partition's replicas confirm all that is queued. It returns nil if there are
// none, or the node is not the owner.
func (d *Driver) request(scope ownership.Scope, p int, class ownership.Class) *confirmation {
	w, replicas, _ := d.authority().Header(scope, p, class)
	if len(replicas) == 0 {
		return nil
	}
	c := newConfirmation(w)
	c.request.Lowered = scope == ownership.Primary && d.loweredIn[p].Load() == w.Term
	d.requests++
	c.request.Number = d.requests
	c.missing = len(replicas)
	for _, id := range replicas {
		d.ask(id, c, &c.request)
	}
	return c
}

func (d *Driver) ask(replica ownership.ID, c *confirmation, request *requestItem) {
	s := d.replicaStream(d.authority(), request.Scope, replica)
	if s == nil {
		c.answer(false)
		return
	}
	d.expedite(s, request.Scope, request.Partition)
	s.waiting[request.Number] = c
	d.enqueue(s, request)
}

// receiveRequest answers a request, unless it has a mark that must be stored first.
func (d *Driver) receiveRequest(from ownership.Process, it *requestItem) (answered bool) {
	it.From = from
	apply, reply := d.authority().Replicate(it.Write, d.spentEscrow())
	if apply && it.Lowered {
		d.loweredIn[it.Partition].Store(it.Term)
	}
	if apply && it.Mark != nil && it.Scope == ownership.Primary {
		d.catchUp(it.Partition)
		return false
	}
	if s := d.streams[from.ID]; s != nil && reply == ownership.Behind {
		d.expedite(s, it.Scope, it.Partition) // the owner waits for this node until it has the Ack of its Drop
	}
	d.reply(from, it, reply)
	return true
}

func (d *Driver) reply(to ownership.Process, it *requestItem, reply ownership.Reply) {
	if s := d.streamTo(to); s != nil {
		d.enqueue(s, &confirmItem{it.Number, reply})
	}
}

// askAgainAfter is the pause before a replica that was behind is asked again.
const askAgainAfter = time.Millisecond

func (d *Driver) receiveConfirm(from ownership.Process, it *confirmItem) {
	s := d.streams[from.ID]
	if s == nil || s.to != from || s.waiting[it.Number] == nil {
		return
	}
	c := s.waiting[it.Number]
	delete(s.waiting, it.Number)
	if it.Reply != ownership.Behind {
		c.answer(it.Reply == ownership.Confirm && d.authority().Continues(c.request.Write, from))
		return
	}
	if c.giveUp == 0 {
		c.giveUp = d.now() + d.authority().Config(ownership.Primary).Lease
	}
	time.AfterFunc(askAgainAfter, func() { d.update(func() { d.askAgain(from, c) }) })
}

// askAgain follows up on a replica that was behind. That happens in planned changes: it
// has dropped its copy as asked, or has ignored a snapshot of the previous epoch.
func (d *Driver) askAgain(replica ownership.Process, c *confirmation) {
	r := d.authority()
	request := c.request
	w, replicas, owns := r.Header(request.Scope, request.Partition, request.Class)
	switch {
	case d.now() > c.giveUp || !r.Continues(request.Write, replica):
		c.answer(false)
	case !owns || w.Term != request.Term || !slices.Contains(replicas, replica.ID):
		c.answer(true) // a handoff or a Drop waits until the other replicas are in sync
	default:
		request.Mark = nil // the snapshot has it, and it could undo a later one
		d.ask(replica.ID, c, &request)
	}
}
