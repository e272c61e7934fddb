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
	// passInterval is the pause between passes, and after batchKeys keys could not be paid.
	passInterval = 100 * time.Millisecond
	// sendTimeout bounds the wait for a batch of payments. An owner that takes longer has
	// lost its session by then.
	sendTimeout = time.Second
	// batchKeys is the number of keys in a batch. One batch is in flight at a time, and
	// takes a quarter of a session's window, which leaves the rest to checks.
	batchKeys = 1 << 10
)

// Sender routes calls to the nodes that count their keys.
type Sender interface {
	// DoEachBy has each job decided by the deadline, or within the default one if it is zero.
	DoEachBy(ctx context.Context, deadline time.Time, jobs []limiter.Job)
}

// Reconcile charges what this node has spent as shares to whoever counts the keys, until
// ctx ends.
func (s *Share) Reconcile(ctx context.Context, r Sender) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.pending.wake:
		}
		s.payAll(ctx, r)
		s.pending.remind()
		pause(ctx)
	}
}

func pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(passInterval):
	}
}

// payAll makes one pass over the pending keys. A batch has the keys of one owner, so that
// an owner that does not answer delays no payment to another.
func (s *Share) payAll(ctx context.Context, r Sender) {
	v, byOwner := s.view(), make(map[string][]limiter.Subject)
	for _, subject := range s.pending.subjects() {
		owner := v.OwnerID(subject)
		byOwner[owner] = append(byOwner[owner], subject)
	}
	failed := 0
	for _, subjects := range byOwner {
		for batch := range slices.Chunk(subjects, batchKeys) {
			if failed >= batchKeys {
				failed = 0
				pause(ctx)
			}
			if ctx.Err() != nil {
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
	unsure timeout
}

// pay charges the pending usage of those keys that somebody counts by their whole limit,
// and returns how many keys could not be paid. Usage that the owner may have charged
// already, because it was only slow to answer, is dropped.
func (s *Share) pay(ctx context.Context, r Sender, subjects []limiter.Subject) (unpaid int) {
	a := s.pending
	peeks := a.peeks(subjects)
	r.DoEachBy(ctx, time.Time{}, peeks)
	var payments []payment
	for _, peek := range peeks {
		source := peek.Results[0].Source
		if peek.Err != nil || !source.Whole() {
			unpaid++
			continue
		}
		defer a.underWay(peek.Call.Subject, peek.Call.Conserve)() // until the whole batch is answered
		calls, unsure := a.take(peek.Call.Subject)
		charged := source != limiter.SourceStandby && unsure.delivered(s.view())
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
		jobs[i] = newJob(&payments[i].call)
	}
	r.DoEachBy(ctx, time.Now().Add(sendTimeout), jobs)
	for i, j := range jobs {
		if p := &payments[i]; j.Err != nil && (p.call.Conserve || notCharged(j.Err)) {
			again = append(again, p)
		}
	}
	return again
}

func newJob(call *limiter.Call) limiter.Job {
	call.Purpose = limiter.ForReconcile
	return limiter.Job{Call: call, Results: make([]limiter.Result, len(call.Charges))}
}

// notCharged reports whether a payment that failed with err can safely be sent again.
func notCharged(err error) bool {
	return base.IsElsewhere(err) || errors.Is(err, base.ErrNoSession) || errors.Is(err, base.ErrNoOwner) || errors.Is(err, base.ErrNotSent)
}

// underWay has a key count as owed until done is called.
func (a *pendingUsage) underWay(subject limiter.Subject, conserve bool) (done func()) {
	count := func(n int32) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.count(subject, conserve, n)
	}
	count(1)
	return func() { count(-1) }
}
