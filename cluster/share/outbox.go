package share

import (
	"math"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// resendFor is how long an owner recognizes a repeat; see [limiter.ForReconcile]. Available usage is
// dropped after that. Conserved usage is still sent, because a second charge is safer than none.
const resendFor = timing.Resend

// usageCall is a call that charges pending usage to its owner.
type usageCall struct {
	limiter.Call
	sequence Sequence
	// taken is when the usage left its account.
	taken limiter.Instant
	// lifetimes says, for each charge, for how long after taken it may be sent again.
	lifetimes []time.Duration
	// from is nil if the call is not to be stored.
	from *takenUsage
}

// trim removes the charges that have expired, and shortens a pause. It returns the time until
// the next charge expires, or 0 if there is nothing left to send.
func (u *usageCall) trim(now limiter.Instant) (left time.Duration) {
	age := time.Duration(now.Wall - u.taken.Wall)
	kept := 0
	left = math.MaxInt64
	for i, lifetime := range u.lifetimes {
		if age < lifetime {
			u.Charges[kept] = u.Charges[i]
			u.lifetimes[kept] = lifetime
			left = min(left, lifetime-age)
			kept++
		}
	}
	u.Charges = u.Charges[:kept]
	u.lifetimes = u.lifetimes[:kept]

	ownerMayHaveForgotten := time.Duration(now.Mono-u.taken.Mono) >= resendFor
	if kept == 0 || (ownerMayHaveForgotten && !u.Conserve) {
		return 0
	}
	if u.Op == limiter.Pause {
		u.TTL = min(u.TTL, left)
	}
	return left
}

// sequenceOf returns the sequence of a call. Conserved calls have their own, because an owner can
// refuse them for long while it accepts the others.
func sequenceOf(call *limiter.Call) Sequence {
	seq := Sequence(ring.Partition(call.Subject.Point())) << 1
	if call.Conserve {
		seq |= 1
	}
	return seq
}

// outbox numbers reconcile calls and keeps them until they are answered. Only [Share.Pass] uses it,
// and holds mu throughout.
//
// Invariants:
//   - Every unanswered call has its number, and a lifetime for each charge.
//   - The sequence of every unanswered call is blocked.
type outbox struct {
	mu      sync.Mutex
	numbers Numbers

	unanswered []*usageCall
	// blocked is the set of sequences with unanswered calls. They must not start a new
	// batch, or the owner would take those calls for repeats.
	blocked map[Sequence]bool
}

// keep holds on to a call that must be sent again.
func (o *outbox) keep(u *usageCall) {
	if o.blocked == nil {
		o.blocked = make(map[Sequence]bool)
	}
	o.unanswered = append(o.unanswered, u)
	o.blocked[u.sequence] = true
}

// drain empties the outbox. The caller must keep the calls that remain unanswered before
// it starts a new batch.
func (o *outbox) drain() (calls []*usageCall) {
	calls = o.unanswered
	o.unanswered = nil
	o.blocked = nil
	return calls
}

// number gives u the next place of seq in a batch.
func (u *usageCall) number(batch Batch, seq Sequence) {
	u.sequence = seq
	u.Number = batch.Next(seq)
}
