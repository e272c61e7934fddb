package fallback

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
)

// If a network split takes the answer to a payment, nobody knows whether it was charged.
// A payment of an available limit is then not sent again, so it can be lost. One of a
// conserved limit is sent until a standby has it too, so it can be charged twice.

const (
	// payEvery is the pause between passes, and after payAtOnce keys could not be paid.
	payEvery = 100 * time.Millisecond
	// payWithin bounds the wait for a batch of payments. An owner that takes longer has
	// lost its session by then.
	payWithin = time.Second
	// payAtOnce is the number of keys in a batch. One batch is in flight at a time, and
	// takes a quarter of a session's window, which leaves the rest to checks.
	payAtOnce = 1 << 10
)

// Sender routes calls to the nodes that count their keys.
type Sender interface {
	// DoEachBy has each job decided by the deadline, or within the default one if it is zero.
	DoEachBy(ctx context.Context, deadline time.Time, jobs []limiter.Job)
}

// Replicator copies this node's counters to their standbys.
type Replicator interface {
	// Replicated returns a function that waits until the standby has what call has
	// charged, or nil if there is nothing to wait for.
	Replicated(call *limiter.Call) base.Kept
}

// Reconcile charges what this node has spent as shares to whoever counts the keys, until
// ctx ends. It pauses while stable reports false.
func (s *Share) Reconcile(ctx context.Context, r Sender, stable func() bool) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.arrears.news:
		}
		if stable() {
			s.payAll(ctx, r, stable)
		}
		s.arrears.remind()
		pause(ctx)
	}
}

func pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(payEvery):
	}
}

// payAll makes one pass over the pending keys. A batch has the keys of one owner, so that
// an owner that does not answer delays no payment to another.
func (s *Share) payAll(ctx context.Context, r Sender, stable func() bool) {
	v, byOwner := s.view(), make(map[string][]limiter.Subject)
	for _, subject := range s.arrears.subjects() {
		owner := v.OwnerID(subject)
		byOwner[owner] = append(byOwner[owner], subject)
	}
	failed := 0
	for _, subjects := range byOwner {
		for batch := range slices.Chunk(subjects, payAtOnce) {
			if failed >= payAtOnce {
				failed = 0
				pause(ctx)
			}
			if ctx.Err() != nil || !stable() {
				return
			}
			unpaid := s.pay(ctx, r, batch)
			if failed += unpaid; unpaid == len(batch) {
				break // the owner is still unreachable
			}
		}
	}
}

// payment is pending usage that has been taken out to be sent.
type payment struct {
	call   limiter.Call
	unsure unanswered
}

// pay charges the pending usage of those keys that somebody counts by their whole limit,
// and returns how many keys could not be paid. Usage that the owner may have charged
// already, because it was only slow to answer, is dropped.
func (s *Share) pay(ctx context.Context, r Sender, subjects []limiter.Subject) (unpaid int) {
	a := s.arrears
	peeks := a.peeks(subjects)
	r.DoEachBy(ctx, time.Time{}, peeks)
	var payments []payment
	for _, peek := range peeks {
		source := peek.Results[0].Source
		if peek.Err != nil || !source.Whole() {
			unpaid++
			continue
		}
		defer a.underWay(peek.Call.Subject)() // until the whole batch is answered
		calls, unsure := a.take(peek.Call.Subject)
		charged := source != limiter.SourceStandby && unsure.reached(s.view())
		for _, call := range calls {
			if !charged || call.Op == limiter.Occupy {
				payments = append(payments, payment{call, unsure})
			}
		}
	}
	for _, p := range transfer(ctx, r, payments) {
		a.restore(&p.call, p.unsure)
		unpaid++
	}
	return min(unpaid, len(subjects))
}

// transfer sends the payments, and returns those that must be sent again.
func transfer(ctx context.Context, r Sender, payments []payment) (again []*payment) {
	jobs := make([]limiter.Job, len(payments))
	for i := range payments {
		whole := payments[i].call
		whole.Conserve = false // it would be charged to a part
		jobs[i] = newJob(&whole)
	}
	deadline := time.Now().Add(payWithin)
	r.DoEachBy(ctx, deadline, jobs)

	// Repeating a conserved payment charges nothing more, and waits for the standby.
	var repeats []limiter.Job
	var repeated []*payment
	for i, j := range jobs {
		switch p := &payments[i]; {
		case j.Err != nil && (p.call.Conserve || notCharged(j.Err)):
			again = append(again, p)
		case j.Err == nil && p.call.Conserve && j.Results[0].Source != limiter.SourceShare:
			repeats, repeated = append(repeats, newJob(&p.call)), append(repeated, p)
		}
	}
	// The deadline is its own, because one unanswered payment can use up the first. The
	// two together stay within the 2 s for which a table recognizes a repeated hold.
	r.DoEachBy(ctx, deadline.Add(payWithin/2), repeats)
	for i, j := range repeats {
		if j.Err != nil {
			again = append(again, repeated[i])
		}
	}
	return again
}

func newJob(call *limiter.Call) limiter.Job {
	return limiter.Job{Call: call, Results: make([]limiter.Result, len(call.Charges))}
}

// notCharged reports whether a payment that failed with err can safely be sent again.
func notCharged(err error) bool {
	return base.IsElsewhere(err) || errors.Is(err, base.ErrNoSession) || errors.Is(err, base.ErrNoOwner) || errors.Is(err, base.ErrNotSent)
}

// underWay has a key count as owed until done is called.
func (a *arrears) underWay(subject limiter.Subject) (done func()) {
	count := func(n int32) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.count(subject, true, n)
	}
	count(1)
	return func() { count(-1) }
}

// Apply charges what this node owes of a key whose counters are here: the next call must find
// them as they are.
func (s *Share) Apply(now limiter.Instant, subject limiter.Subject, table *limiter.Table, standby Replicator) {
	a := s.arrears
	if a.owed.Load() == 0 && !a.folding.Load() {
		return
	}
	a.folds.Lock()
	defer a.folds.Unlock()
	a.folding.Store(true)
	defer a.folding.Store(false)
	if !a.owes(subject) {
		return
	}
	defer a.underWay(subject)()
	payments, unsure := a.take(subject)
	for i := range payments {
		switch owed := &payments[i]; {
		case table.Do(now, owed, make([]limiter.Result, len(owed.Charges))) != nil:
			a.restore(owed, unsure) // they have just gone
		case owed.Conserve:
			kept := standby.Replicated(owed)
			if kept == nil {
				continue
			}
			done := a.underWay(subject)
			go func() { // which ends with the custody
				defer done()
				if kept(payWithin) != nil {
					a.restore(owed, unsure)
				}
			}()
		}
	}
}
