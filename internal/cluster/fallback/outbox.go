package fallback

import (
	"math"
	"sync"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// These two follow from the contract of [limiter.ForReconcile].
const (
	// sequenceCalls is the number of calls that one batch can have under one sequence ID.
	sequenceCalls = 64
	// resendFor is how long an owner recognizes a repeat. Available usage is dropped after
	// that. Conserved usage is still sent, because a second charge is safer than none.
	resendFor = 24 * time.Hour
)

// usageCall is a call that charges pending usage to its owner.
type usageCall struct {
	limiter.Call
	sequence sequence
	// taken is when the usage left the ledger.
	taken limiter.Instant
	// lifetimes says, for each charge, for how long after taken it may be sent again.
	lifetimes []time.Duration
}

// trim removes the charges that have expired, and shortens a pause. It returns the time until
// the next charge expires, or 0 if there is nothing left to send.
func (u *usageCall) trim(now limiter.Instant) (left time.Duration) {
	age, n := time.Duration(now.Wall-u.taken.Wall), 0
	left = math.MaxInt64
	for i, lifetime := range u.lifetimes {
		if age < lifetime {
			u.Charges[n], u.lifetimes[n] = u.Charges[i], lifetime
			left = min(left, lifetime-age)
			n++
		}
	}
	u.Charges, u.lifetimes = u.Charges[:n], u.lifetimes[:n]
	if n == 0 || !u.Conserve && time.Duration(now.Mono-u.taken.Mono) >= resendFor {
		return 0
	}
	if u.Op == limiter.Pause {
		u.TTL = min(u.TTL, left)
	}
	return left
}

// sequence identifies the calls whose batches must be charged in order. Conserved calls
// have their own, because an owner can refuse them for long while it accepts the others.
type sequence uint16

func sequenceOf(call *limiter.Call) sequence {
	seq := sequence(ring.Partition(call.Subject.Point())) << 1
	if call.Conserve {
		seq |= 1
	}
	return seq
}

// outbox numbers reconcile calls and keeps them until they are answered.
type outbox struct {
	// mu is held for a whole pass of [Share.Reconcile].
	mu sync.Mutex
	// sender is random, so that the sequence IDs of different processes differ.
	sender    uint64
	lastBatch uint64

	unanswered []*usageCall
	// blocked is the set of sequences with unanswered calls. They must not start a new
	// batch, or the owner would take those calls for repeats.
	blocked map[sequence]bool
}

// keep holds on to a call that must be sent again.
func (o *outbox) keep(u *usageCall) {
	if o.blocked == nil {
		o.blocked = make(map[sequence]bool)
	}
	o.unanswered, o.blocked[u.sequence] = append(o.unanswered, u), true
}

// drain empties the outbox. The caller must keep the calls that remain unanswered before
// it starts a new batch.
func (o *outbox) drain() (calls []*usageCall) {
	calls, o.unanswered, o.blocked = o.unanswered, nil, nil
	return calls
}

// batch numbers the calls that are first sent together.
type batch struct {
	sender, serial uint64
	calls          map[sequence]uint64 // how many are numbered
}

func (o *outbox) newBatch() batch {
	o.lastBatch++
	return batch{o.sender, o.lastBatch, make(map[sequence]uint64)}
}

// number gives u the next place in seq. Each further sequenceCalls calls use another
// sequence ID.
func (b batch) number(u *usageCall, seq sequence) {
	n := b.calls[seq]
	b.calls[seq]++
	u.sequence = seq
	u.Hold = limiter.HoldID{Hi: b.sender ^ (n/sequenceCalls<<16 | uint64(seq)), Lo: b.serial*sequenceCalls + n%sequenceCalls}
}
