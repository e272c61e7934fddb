package hotkey

import (
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/limiter"
)

// places is how many keys a Cache can know. Each has one place, by its fingerprint, which
// nobody can choose; while another key has that, it is asked for as if there were no cache.
const places = 1 << 14

// Options configure a [Cache]. The zero value has it do all that it can.
type Options struct {
	// NoLeases has it borrow nothing.
	NoLeases bool
	// NoDenials has it deny nothing.
	NoDenials bool
}

// Cache is the hot keys of one node. It is safe for concurrent use, and allocates nothing
// for keys that are neither denied nor asked for often.
type Cache struct {
	options Options
	keys    [places]atomic.Pointer[key]
	heat    heat
	// reset is when the last one through this node ended. A denial that was on its way then
	// may be older.
	reset atomic.Int64
}

// key is what is known of one subject.
type key struct {
	subject limiter.Subject
	// needed is until when it keeps its place.
	needed atomic.Int64
	// contested and wary are its owner's: until when other nodes are short of it, and until
	// when it lends only if it must.
	contested, wary atomic.Int64

	mu     sync.Mutex
	denial denial
	bucket bucket
}

// New returns an empty Cache.
func New(o Options) *Cache { return &Cache{options: o} }

// Question is one call on its way to whoever has its counters.
type Question struct {
	Call *limiter.Call
	// Results has one element for each charge.
	Results []limiter.Result
	// At is when it is asked. Denials and leases count from then, since the owner cannot
	// have decided any earlier.
	At int64
	// Members is how many nodes may ask for the key.
	Members int
	// Own says that this node has the counters itself: see [Cache.Contested].
	Own bool

	borrower *key // whose bucket waits for the answer; nil: none
}

// Answer fills the results and reports true, or leaves q to the owner. It may give the
// call a Loan then, and Learn must follow.
func (c *Cache) Answer(q *Question) bool {
	if !concerns(q.Call) {
		return false
	}
	leases := !c.options.NoLeases && leasable(q.Call, q.Members)
	k := c.find(q.Call.Subject)
	if k == nil && leases && c.heat.rises(q.Call.Subject, q.At) {
		k = c.enter(q.Call.Subject, q.At)
	}
	if k == nil {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	b := &k.bucket
	leases = leases && b.serves(q)
	if leases && (b.spend(q) || !c.options.NoDenials && b.pauses(q)) || !q.Own && k.denial.repeat(q) {
		return true
	}
	if leases && b.borrow(q) {
		k.need(q.At + int64(limiter.LoanLife))
		q.borrower = k
	}
	return false
}

// Learn takes in, at now, what became of a question that Answer has left to the owner:
// answered says whether its results are filled. It takes the loan out of call and results.
// If one was granted, [Lease.End] is due at its time.
func (c *Cache) Learn(q *Question, now int64, answered bool) (l Lease, granted bool) {
	exact := answered && q.Results[0].Source == limiter.SourceOwner
	if k := q.borrower; k != nil {
		k.mu.Lock()
		granted = k.bucket.learn(q, now, exact)
		if r := &q.Results[0]; exact && !r.Allowed && !c.options.NoDenials {
			r.RetryAfter = max(r.RetryAfter, k.bucket.ration.rest(now))
		}
		k.mu.Unlock()
		l = Lease{Ends: q.At + leaseLife, key: k, id: q.Call.Loan.ID}
		q.borrower, q.Call.Loan, q.Results[0].Lent = nil, limiter.Loan{}, 0
	}
	switch {
	case q.Call.Op == limiter.Reset:
		c.reset.Store(now)
		c.forget(q.Call.Subject)
	case q.Call.Op == limiter.Settle, q.Call.Op == limiter.Refund:
		c.forget(q.Call.Subject)
	case exact && !q.Own && !c.options.NoDenials && concerns(q.Call):
		c.remember(q, now)
	}
	return l, granted
}

// concerns reports whether call may be answered without its owner. A look is not, so that
// there is a way to see a counter as it is; nor is who waits for its turn, and asks when
// that has come; nor an estimate, as those before it may be given back at any moment.
// Only the owner knows whether a call with an ID is a repeat.
func concerns(call *limiter.Call) bool {
	return (call.Op == limiter.Take || call.Op == limiter.Hold) && !call.Patient && call.Receipt == limiter.ReceiptID{} &&
		call.ID == limiter.CallID{}
}

// forget has the next call of subject go to its owner rather than be denied here.
func (c *Cache) forget(subject limiter.Subject) {
	if k := c.find(subject); k != nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.denial.until, k.bucket.ration = 0, ration{}
	}
}

func (c *Cache) find(subject limiter.Subject) *key {
	if k := c.keys[subject.Hi%places].Load(); k != nil && k.subject == subject {
		return k
	}
	return nil
}

// enter finds subject, or gives it its place. Nil: another one needs that.
func (c *Cache) enter(subject limiter.Subject, now int64) *key {
	place := &c.keys[subject.Hi%places]
	there := place.Load()
	if there == nil || there.subject != subject && there.needed.Load() <= now {
		k := &key{subject: subject}
		k.need(now + int64(limiter.LoanLife))
		place.CompareAndSwap(there, k)
	}
	return c.find(subject)
}

// need keeps the key's place until then at least.
func (k *key) need(until int64) { k.needed.Store(max(until, k.needed.Load())) }
