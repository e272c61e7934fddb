package hotkey

import (
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/base/jitter"
	"github.com/murmurate/murmurate/limiter"
)

// numCells is the capacity of a Cache. A key's fingerprint, which clients cannot predict, selects
// its cell. A key whose cell is occupied is not cached.
const numCells = 1 << 14

// Options configure a [Cache]. The zero value enables loans and cached denials.
type Options struct {
	// NoLoans turns off token loans.
	NoLoans bool
	// NoDenials turns off cached denials.
	NoDenials bool
	// Jitter determines the pauses between requests to an empty bucket.
	Jitter jitter.Seed
}

// Cache holds one node's cached denials and token loans. It is safe for concurrent use, and
// allocates nothing for keys that are neither denied nor checked often.
type Cache struct {
	options  Options
	keys     [numCells]atomic.Pointer[key]
	detector detector
	// lastReset is when the latest reset through this node finished. Denials of calls sent before
	// then may be stale, and are not cached.
	lastReset atomic.Int64
}

// key is the cached state of one subject.
type key struct {
	subject limiter.Subject
	// keepUntil is the time before which no other key may take the cell.
	keepUntil atomic.Int64
	// contestedUntil and restrictedUntil are set only on the key's owner; see contestedFor and
	// restrictFor.
	contestedUntil, restrictedUntil atomic.Int64

	mu     sync.Mutex
	denial denial
	bucket bucket
}

// New returns an empty Cache.
func New(o Options) *Cache { return &Cache{options: o} }

// Question is a call that the cache either answers or passes on to the key's owner.
type Question struct {
	Call *limiter.Call
	// Results has one element for each charge.
	Results []limiter.Result
	// At is when the call started. Denials and loans expire relative to it, because the owner
	// cannot have decided earlier.
	At int64
	// Members is how many nodes may ask for the key.
	Members int
	// Own is set if this node owns the key; see [Cache.Contested].
	Own bool

	borrower *key // the key for which the call requests a loan, or nil
}

// Answer reports whether the cache can decide q, and fills q.Results if so. Otherwise it may add a
// loan request to the call, and the caller must ask the owner and then call Learn.
func (c *Cache) Answer(q *Question) bool {
	if !cacheable(q.Call) {
		return false
	}
	usesLoans := !c.options.NoLoans && mayBorrow(q.Call, q.Members)
	k := c.find(q.Call.Subject)
	if k == nil && usesLoans {
		hot := c.detector.observe(q.Call.Subject, q.At)
		if hot {
			k = c.findOrAdd(q.Call.Subject, q.At)
		}
	}
	if k == nil {
		return false
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	b := &k.bucket
	if usesLoans {
		usesLoans = b.track(q)
	}
	if usesLoans {
		if b.spend(q) {
			return true
		}
		if !c.options.NoDenials && b.denyIfPaused(q) {
			return true
		}
	}

	// The key's owner has the counter itself, which is as quick to ask and never stale.
	if !q.Own && k.denial.repeat(q) {
		return true
	}

	if usesLoans && b.borrow(q, c.options.Jitter) {
		k.keep(q.At + int64(limiter.LoanLife))
		q.borrower = k
	}
	return false
}

// Learn records the outcome of a call that Answer did not decide. answered is set if q.Results are
// filled. Learn clears the loan fields of the call and its results. If a loan was granted, the
// caller must call [Loan.End] at l.Ends.
func (c *Cache) Learn(q *Question, now int64, answered bool) (l Loan, granted bool) {
	refused := q.Call.Tentative && !q.Results[0].Allowed // which says nothing about the counter
	fromOwner := answered && !refused && q.Results[0].Source == limiter.SourceOwner
	if k := q.borrower; k != nil {
		k.mu.Lock()
		granted = k.bucket.recordReply(q, now, fromOwner)
		if r := &q.Results[0]; fromOwner && !r.Allowed && !c.options.NoDenials {
			r.RetryAfter = max(r.RetryAfter, k.bucket.backoff.remaining(now))
		}
		k.mu.Unlock()
		l = Loan{Ends: q.At + spendFor, key: k, id: q.Call.Loan.ID}
		q.borrower = nil
		q.Call.Loan = limiter.Loan{}
		q.Results[0].Lent = 0
	}
	switch {
	case q.Call.Op == limiter.Reset, q.Call.Op == limiter.Adjust:
		c.lastReset.Store(now)
		c.forget(q.Call.Subject)
	case q.Call.Op == limiter.Pause:
		c.forget(q.Call.Subject) // its wait may now be too short
		c.stopSpending(q.Call.Subject, now)
	case q.Call.Op == limiter.Settle, q.Call.Op == limiter.Refund:
		c.forget(q.Call.Subject)
	case fromOwner && !q.Own && !c.options.NoDenials && cacheable(q.Call):
		c.cacheDenial(q, now)
	}
	return l, granted
}

// cacheable reports whether call may be answered without its owner. Peeks must show the actual
// counter, and waiting callers retry only when their wait is over. A call with a receipt may pass
// as soon as an earlier estimate is refunded. Only the owner knows whether a call with an ID is a
// repeat.
func cacheable(call *limiter.Call) bool {
	return (call.Op == limiter.Take || call.Op == limiter.Hold) && !call.Patient && call.Receipt == limiter.ReceiptID{} &&
		call.ID == limiter.CallID{}
}

// forget clears the cached denial and the backoff of subject.
func (c *Cache) forget(subject limiter.Subject) {
	if k := c.find(subject); k != nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.denial.until = 0
		k.bucket.backoff = backoff{}
	}
}

// stopSpending makes the loans of subject that were requested by now unusable.
func (c *Cache) stopSpending(subject limiter.Subject, now int64) {
	if k := c.find(subject); k != nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.bucket.voidUpTo = now + spendFor
	}
}

func (c *Cache) find(subject limiter.Subject) *key {
	if k := c.keys[subject.Hi%numCells].Load(); k != nil && k.subject == subject {
		return k
	}
	return nil
}

// findOrAdd returns the state of subject, adding it if necessary. It returns nil if another key
// still needs the cell.
func (c *Cache) findOrAdd(subject limiter.Subject, now int64) *key {
	cell := &c.keys[subject.Hi%numCells]
	occupant := cell.Load()
	if occupant == nil || (occupant.subject != subject && occupant.keepUntil.Load() <= now) {
		k := &key{subject: subject}
		k.keep(now + int64(limiter.LoanLife))
		cell.CompareAndSwap(occupant, k)
	}
	return c.find(subject)
}

// keep reserves the key's cell until at least the given time.
func (k *key) keep(until int64) { k.keepUntil.Store(max(until, k.keepUntil.Load())) }
