package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// A payment can meet the next cut, and then nobody knows whether it counts. Of most limits it is
// made once at most. Of those that all sides together must not exceed it is made until a standby
// has it, too.

const (
	// payEvery spaces the attempts.
	payEvery = 100 * time.Millisecond
	// payWithin bounds the wait for one payment. Whoever takes longer is lost by then.
	payWithin = time.Second
)

// Pay charges what this node has spent as shares to whoever counts the keys, until
// ctx ends.
func (s *Share) Pay(ctx context.Context, r *Router) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.arrears.news:
		}
		for subject, d := range s.arrears.due() {
			if ctx.Err() == nil && r.owner.settled() {
				s.arrears.pay(ctx, r, subject, d.charges)
			}
		}
		s.arrears.remind()
		select {
		case <-ctx.Done():
			return
		case <-time.After(payEvery):
		}
	}
}

// pay charges what is spent of one key, if somebody counts it by its whole limit. What
// the owner may have charged already, because it was only slow to answer, is forgotten.
func (a *arrears) pay(ctx context.Context, r *Router, subject limiter.Subject, charges []limiter.Charge) {
	results := make([]limiter.Result, len(charges))
	look := limiter.Call{Op: limiter.Peek, Subject: subject, Charges: charges}
	if err := r.Do(ctx, &look, results); err != nil || results[0].Source >= limiter.SourceShare {
		return
	}
	defer a.underWay(subject)()
	owed, unsure := a.take(subject)
	if len(owed.Charges) == 0 || results[0].Source != limiter.SourceStandby && unsure.reached(r.view()) {
		return
	}
	whole, deadline := owed, time.Now().Add(payWithin)
	whole.Conserve, results = false, make([]limiter.Result, len(owed.Charges)) // it would be charged to a part
	err := r.doBy(ctx, deadline, &whole, results)
	if err == nil && owed.Conserve && results[0].Source != limiter.SourceShare {
		err = r.doBy(ctx, deadline, &owed, results) // which charges nothing more, and waits for the standby
	}
	notCharged := isElsewhere(err) || errors.Is(err, ErrNoSession) || errors.Is(err, ErrNoOwner)
	if notCharged || err != nil && owed.Conserve {
		a.add(&owed, unsure)
	}
}

// underWay has a key count as owed until done is called.
func (a *arrears) underWay(subject limiter.Subject) (done func()) {
	p := ring.Partition(subject.Point())
	count := func(n int) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.paying[p] += n; a.paying[p] == 0 {
			delete(a.paying, p)
		}
	}
	count(1)
	return func() { count(-1) }
}

// settled reports whether it is a good time to pay: a cut that heals here often begins there.
func (o *Owner) settled() bool {
	return o.custody == nil || o.custody.guard == nil || o.clock.Now().Mono >= o.custody.guard.unsettled.Load()
}

// fold charges what this node owes of a key whose counters are here: the next call must find
// them as they are.
func (o *Owner) fold(now limiter.Instant, partition int, subject limiter.Subject) {
	a := o.share.arrears
	if !a.owes(subject) {
		return
	}
	done := a.underWay(subject)
	owed, unsure := a.take(subject)
	switch {
	case len(owed.Charges) == 0:
	case o.table.Do(now, &owed, make([]limiter.Result, len(owed.Charges))) != nil:
		a.add(&owed, unsure) // they have just gone
	case owed.Conserve && o.custody != nil && o.custody.guard != nil:
		kept, again := o.custody.guard.witness(partition, &owed, nil), owed
		go func() { // which ends with the custody
			defer done()
			if kept(payWithin) != nil {
				a.add(&again, unsure)
			}
		}()
		return
	}
	done()
}
