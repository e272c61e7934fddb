package durableshare

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	// passInterval is the pause after a pass that has charged nothing.
	passInterval = 200 * time.Millisecond
	// sendTimeout bounds a pass. Usage whose window ends sooner is not sent, because it
	// could arrive in the next one.
	sendTimeout = time.Second
	// passCalls bounds the calls of a pass.
	passCalls = 1 << 10
	// batchCalls is how many calls a batch can have; see [limiter.ForReconcile].
	batchCalls = 64
	// sweepInterval is how often the counters of ended windows are removed.
	sweepInterval = time.Minute
)

// entryID identifies an entry by its receipt, call ID or hold, or else by a random ID.
type entryID struct {
	subject limiter.Subject
	id      limiter.ReceiptID
}

// entry is usage that the owner has yet to charge: a Confirm, followed by a Settle if it is settled.
type entry struct {
	id      entryID
	charges []charge
	// number is set before the Confirm is first sent, and cleared when it is answered.
	// The costs must not change meanwhile.
	number limiter.HoldID
	// receipt is set if id is a receipt ID, and sendCallID if it is a call ID to send to the owner.
	receipt, sendCallID bool
	settled, confirmed  bool
	// held is set while the call may still be undone, and separate if the entry must not be
	// merged afterwards. Neither is stored.
	held, separate bool
}

// charge is an entry's usage of one limit.
type charge struct {
	limit limiter.Limit
	tag   uint64
	cost  int64
	extra int64 // what a settlement has added to cost; negative for a refund
	end   int64 // of the window, in Instant.Wall
}

func (e *entry) partition() int { return ring.Partition(e.id.subject.Point()) }

func (e *entry) numbered() bool { return e.number != limiter.HoldID{} }

// add merges other into e, if they charge the same windows.
func (e *entry) add(other *entry) bool {
	if !slices.EqualFunc(e.charges, other.charges, func(a, b charge) bool {
		return a.tag == b.tag && a.limit.Algorithm == b.limit.Algorithm && a.end == b.end && a.cost+b.cost <= limiter.MaxCount
	}) {
		return false
	}
	for i := range e.charges {
		e.charges[i].cost += other.charges[i].cost
	}
	return true
}

// call returns e's next call, without its number, for the windows that last beyond until.
// It returns nil if there are none.
func (e *entry) call(until int64) *limiter.Call {
	call := &limiter.Call{Op: limiter.Confirm, Purpose: limiter.ForReconcile, Subject: e.id.subject}
	if e.receipt {
		call.Receipt = e.id.id
	}
	if e.sendCallID {
		call.ID = limiter.CallID(e.id.id)
	}
	if e.confirmed {
		call.Op = limiter.Settle
		for i := range e.charges {
			call.Charged = max(call.Charged, e.charges[i].cost)
		}
	}
	for i := range e.charges {
		c := &e.charges[i]
		cost := c.cost
		if e.confirmed {
			cost = call.Charged + c.extra // the owner applies the difference
		}
		if c.end > until {
			call.Charges = append(call.Charges, limiter.Charge{Limit: &c.limit, Tag: c.tag, Cost: cost})
		}
	}
	if call.Charges == nil {
		return nil
	}
	return call
}

// Reconcile charges pending usage to the owners until ctx ends.
func (s *Share) Reconcile(ctx context.Context) {
	sweep := time.NewTicker(sweepInterval)
	defer sweep.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-sweep.C:
			s.sweep()
		case <-s.wake:
			s.Flush(ctx)
			select {
			case <-ctx.Done():
			case <-time.After(passInterval):
			}
		}
	}
}

// Flush sends pending usage for as long as owners accept some, and then writes what has changed.
func (s *Share) Flush(ctx context.Context) {
	for ctx.Err() == nil && s.pass(ctx) {
	}
	if s.sync(ctx) != nil || s.Pending() > 0 {
		s.signal()
	}
}

// Pending returns the number of entries that the owners have yet to charge. s may be nil.
func (s *Share) Pending() int {
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pending)
}

func (s *Share) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// pass sends some entries, and reports whether an owner has accepted any.
func (s *Share) pass(ctx context.Context) (progress bool) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	entries, jobs := s.preparePass()
	if len(jobs) == 0 || s.sync(ctx) != nil { // the numbers must be on disk first
		return false
	}
	s.o.Router.DoEach(ctx, jobs)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, e := range entries {
		if jobs[i].Err != nil || s.pending[e.id] != e {
			continue
		}
		progress = true
		if s.remove(e); e.settled && !e.confirmed {
			e.confirmed = true
			s.save(e)
		}
	}
	return progress
}

// preparePass selects and numbers the entries of the next pass, and removes those whose windows end
// within sendTimeout. A partition gets a new batch only when all calls of its last one are
// answered.
func (s *Share) preparePass() (entries []*entry, jobs []limiter.Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, inBatch := s.o.Clock.Now().Wall, make(map[int]int)
	s.batch++
	for _, e := range s.pending {
		p := e.partition()
		fresh := !e.numbered() && !e.confirmed
		if e.held || fresh && (s.unanswered[p] > inBatch[p] || inBatch[p] == batchCalls) {
			continue
		}
		call := e.call(now + int64(sendTimeout))
		if call == nil {
			s.remove(e)
			continue
		}
		if fresh {
			if s.open[e.id.subject] == e {
				delete(s.open, e.id.subject)
			}
			e.number = limiter.HoldID{Hi: s.sender, Lo: s.batch*batchCalls + uint64(inBatch[p])}
			s.unanswered[p]++
			inBatch[p]++
			s.save(e)
		}
		call.Hold = e.number
		entries, jobs = append(entries, e), append(jobs, limiter.Job{Call: call, Results: make([]limiter.Result, len(call.Charges))})
		if len(jobs) == passCalls {
			break
		}
	}
	return entries, jobs
}

// sweep removes the counters whose windows have ended. A lifetime has no end, so its counter goes
// once the owner has the key's usage. Otherwise each outage would shrink the share for good.
func (s *Share) sweep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.o.Clock.Now().Wall
	pending := make(map[limiter.Subject]bool, len(s.pending))
	for id := range s.pending {
		pending[id.subject] = true
	}
	for id, w := range s.spent {
		if w.End <= now || w.End == limiter.LifetimeEnd && !pending[id.Subject] {
			s.saveCounter(id, limiter.Window{})
		}
	}
}
