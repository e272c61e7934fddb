package replication

import (
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/invariants"
)

var errUnconfirmed = fmt.Errorf("%w: the standby has not confirmed the change", cluster.ErrNotKept)

// confirmer asks the replicas to confirm that they have a change, and answers such requests of other owners.
type confirmer struct {
	*env
	holdings *holdings
	escrow   *escrow
	streams  *streamSet
	handoffs *handoffSender

	// requests counts the requests of this process.
	requests uint64
	// sendsLater makes the current update leave the queued stream messages to sendLoop, so that other calls
	// can add to them.
	sendsLater bool
}

// takeSendsLaterLocked returns sendsLater, and clears it for the next update.
func (cf *confirmer) takeSendsLaterLocked() bool {
	later := cf.sendsLater
	cf.sendsLater = false
	return later
}

// awaitedReplies are the confirmations that wait for one replica. The zero value has none.
type awaitedReplies struct {
	byNumber map[uint64]*confirmation
}

func (a *awaitedReplies) add(number uint64, c *confirmation) {
	if a.byNumber == nil {
		a.byNumber = make(map[uint64]*confirmation)
	}
	a.byNumber[number] = c
}

// failAll is called when the requests or their replies are lost.
func (a *awaitedReplies) failAll() {
	for _, c := range a.byNumber {
		c.answer(false)
	}
	clear(a.byNumber)
}

// confirmation collects the replies of a partition's replicas to one request.
//
// Invariant, once the request is sent: done is closed exactly if missing is 0 or less.
type confirmation struct {
	system  cluster.System
	request requestItem
	// missing counts the replies that are still needed.
	missing int
	// giveUp is when to stop asking replicas that are behind, or 0 if none has been.
	giveUp ownership.Time

	// Callers read these without the driver's lock. err is set before done is closed.
	done chan struct{}
	err  error
}

func newConfirmation(system cluster.System, w ownership.Write) *confirmation {
	return &confirmation{system: system, request: requestItem{Write: w}, done: make(chan struct{})}
}

// answer records one replica's reply. The first failure ends c. It needs the driver's lock.
func (c *confirmation) answer(ok bool) {
	c.missing--
	switch {
	case c.missing < 0:
	// Another replica has failed, and c has ended already.
	case !ok:
		c.finish(errUnconfirmed)
	case c.missing == 0:
		c.finish(nil)
	}

	if invariants.Enabled {
		c.checkInvariants()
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

// kept returns a function that waits for c, or nil if c is nil or has succeeded.
func (c *confirmation) kept() cluster.Kept {
	if c == nil || (c.ended() && c.err == nil) {
		return nil
	}
	return c.wait
}

func (c *confirmation) wait(within time.Duration) error {
	if !c.system.Wait(c.done, within) {
		return errUnconfirmed
	}
	return c.err
}

// requestLocked asks a partition's replicas to confirm everything that is queued for them so far.
// It returns nil if there are no replicas, or if this node is not the owner.
func (cf *confirmer) requestLocked(scope ownership.Scope, p int, class ownership.Class) *confirmation {
	w, replicas, _ := cf.parent.authorityLocked().Header(scope, p, class)
	if len(replicas) == 0 {
		return nil
	}

	c := newConfirmation(cf.system, w)
	c.request.Lowered = scope == ownership.Primary && cf.holdings.loweredIn[p].Load() == w.Term
	if scope == ownership.Primary {
		c.request.Hole = cf.holdings.lineages[p].changedHole()
	}
	cf.requests++
	c.request.Number = cf.requests
	c.missing = len(replicas)
	for _, id := range replicas {
		cf.askLocked(id, c, &c.request)
	}
	return c
}

// askLocked queues a request for one replica, after the partition's snapshot if that is still deferred.
func (cf *confirmer) askLocked(replica ownership.ID, c *confirmation, request *requestItem) {
	s := cf.streams.toReplicaLocked(cf.parent.authorityLocked(), request.Scope, replica)
	if s == nil {
		c.answer(false)
		return
	}
	cf.handoffs.expediteLocked(s, request.Scope, request.Partition)
	if len(s.replies.byNumber) > 0 {
		cf.sendsLater = true // several calls are active, so more may be about to ask this replica
	}
	s.replies.add(request.Number, c)
	cf.streams.enqueueLocked(s, request)
}

// receiveRequestLocked answers a request.
func (cf *confirmer) receiveRequestLocked(from ownership.Process, it *requestItem) {
	it.From = from
	cf.handoffs.noteCallLocked(from, it.Scope, it.Partition)
	apply, reply := cf.parent.authorityLocked().Replicate(it.Write, cf.escrow.isSpentLocked())
	if apply && it.Lowered {
		cf.holdings.noteLowered(it.Partition, it.Term)
	}
	if apply {
		cf.holdings.lineages[it.Partition].narrowHole(it.Hole)
	}

	if s := cf.streams.toLocked(from); s != nil {
		cf.streams.enqueueLocked(s, &confirmItem{Number: it.Number, Reply: reply})
	}
}

// askAgainAfter is the pause before a replica that was behind is asked again.
const askAgainAfter = time.Millisecond

// receiveConfirmLocked handles a replica's reply. A replica that is behind is asked again for up to
// one lease.
func (cf *confirmer) receiveConfirmLocked(from ownership.Process, it *confirmItem) {
	s := cf.streams.outgoing[from.ID]
	if s == nil || s.to != from || s.replies.byNumber[it.Number] == nil {
		return
	}

	c := s.replies.byNumber[it.Number]
	delete(s.replies.byNumber, it.Number)
	if it.Reply != ownership.Behind {
		// A confirmation does not count if either node has been removed since the request. The replica
		// may have spent escrow before the change reached it.
		confirmed := it.Reply == ownership.Confirm && cf.parent.authorityLocked().Continues(c.request.Write, from)
		c.answer(confirmed)
		return
	}

	if c.giveUp == 0 {
		c.giveUp = cf.now() + cf.parent.authorityLocked().Config(ownership.Primary).Lease
	}
	cf.system.AfterFunc(askAgainAfter, func() {
		cf.parent.update(func() { cf.askAgainLocked(from, c) })
	})
}

// askAgainLocked follows up on a replica that was behind. That happens in planned changes: it
// has dropped its copy as asked, or has ignored a snapshot of the previous epoch.
func (cf *confirmer) askAgainLocked(replica ownership.Process, c *confirmation) {
	r := cf.parent.authorityLocked()
	request := c.request
	w, replicas, owns := r.Header(request.Scope, request.Partition, request.Class)
	switch {
	case cf.now() > c.giveUp || !r.Continues(request.Write, replica):
		c.answer(false)
	case !owns || w.Term != request.Term || !slices.Contains(replicas, replica.ID):
		// The partition was handed off, or this replica was dropped. Either happens only once the
		// remaining replicas are in sync, so this reply is no longer needed.
		c.answer(true)
	default:
		cf.askLocked(replica.ID, c, &request)
	}
}
