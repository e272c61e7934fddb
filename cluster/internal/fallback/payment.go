package fallback

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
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

// Sender routes calls to the nodes that count their keys.
type Sender interface {
	// DoBy has call decided by the deadline, or within the default one if it is zero.
	DoBy(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error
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
		for subject, d := range s.arrears.due() {
			if ctx.Err() == nil && stable() {
				s.arrears.pay(ctx, r, s.view, subject, &d)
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
func (a *arrears) pay(ctx context.Context, r Sender, view func() *base.View, subject limiter.Subject, d *debt) {
	results := make([]limiter.Result, len(d.charges))
	look := limiter.Call{Op: limiter.Peek, Subject: subject, Charges: d.charges, Conserve: d.conserve}
	if err := r.DoBy(ctx, time.Time{}, &look, results); err != nil || results[0].Source >= limiter.SourceShare {
		return
	}
	defer a.underWay(subject)()
	payments, unsure := a.take(subject)
	charged := results[0].Source != limiter.SourceStandby && unsure.reached(view())
	for i := range payments {
		if owed := &payments[i]; (!charged || owed.Op == limiter.Occupy) && !transfer(ctx, r, owed) {
			a.restore(owed, unsure)
		}
	}
}

// transfer makes one payment, and reports whether that is the end of it.
func transfer(ctx context.Context, r Sender, owed *limiter.Call) bool {
	whole, deadline := *owed, time.Now().Add(payWithin)
	whole.Conserve = false // it would be charged to a part
	results := make([]limiter.Result, len(owed.Charges))
	err := r.DoBy(ctx, deadline, &whole, results)
	switch {
	case !owed.Conserve:
		return !base.IsElsewhere(err) && !errors.Is(err, base.ErrNoSession) && !errors.Is(err, base.ErrNoOwner) // or surely nobody has charged it
	case err == nil && results[0].Source != limiter.SourceShare:
		err = r.DoBy(ctx, deadline, owed, results) // which charges nothing more, and waits for the standby
	}
	return err == nil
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
