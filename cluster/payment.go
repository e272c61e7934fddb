package cluster

import (
	"context"
	"errors"
	"time"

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
				s.arrears.pay(ctx, r, subject, &d)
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
func (a *arrears) pay(ctx context.Context, r *Router, subject limiter.Subject, d *debt) {
	results := make([]limiter.Result, len(d.charges))
	look := limiter.Call{Op: limiter.Peek, Subject: subject, Charges: d.charges, Conserve: d.conserve}
	if err := r.Do(ctx, &look, results); err != nil || results[0].Source >= limiter.SourceShare {
		return
	}
	defer a.underWay(subject)()
	payments, unsure := a.take(subject)
	charged := results[0].Source != limiter.SourceStandby && unsure.reached(r.view())
	for i := range payments {
		if owed := &payments[i]; (!charged || owed.Op == limiter.Occupy) && !transfer(ctx, r, owed) {
			a.restore(owed, unsure)
		}
	}
}

// transfer makes one payment, and reports whether that is the end of it.
func transfer(ctx context.Context, r *Router, owed *limiter.Call) bool {
	whole, deadline := *owed, time.Now().Add(payWithin)
	whole.Conserve = false // it would be charged to a part
	results := make([]limiter.Result, len(owed.Charges))
	err := r.doBy(ctx, deadline, &whole, results)
	switch {
	case !owed.Conserve:
		return !isElsewhere(err) && !errors.Is(err, ErrNoSession) && !errors.Is(err, ErrNoOwner) // or surely nobody has charged it
	case err == nil && results[0].Source != limiter.SourceShare:
		err = r.doBy(ctx, deadline, owed, results) // which charges nothing more, and waits for the standby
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

// settled reports whether it is a good time to pay: a cut that heals here often begins there.
func (o *Owner) settled() bool {
	return o.custody == nil || o.custody.guard == nil || o.clock.Now().Mono >= o.custody.guard.unsettled.Load()
}

// fold charges what this node owes of a key whose counters are here: the next call must find
// them as they are.
func (o *Owner) fold(now limiter.Instant, partition int, subject limiter.Subject) {
	a := o.share.arrears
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
		case o.table.Do(now, owed, make([]limiter.Result, len(owed.Charges))) != nil:
			a.restore(owed, unsure) // they have just gone
		case owed.Conserve && o.custody != nil && o.custody.guard != nil:
			kept, done := o.custody.guard.witness(partition, owed, nil), a.underWay(subject)
			go func() { // which ends with the custody
				defer done()
				if kept != nil && kept(payWithin) != nil {
					a.restore(owed, unsure)
				}
			}()
		}
	}
}

// debtFarewell is how long a node that is to leave waits to pay what it owes: about as long as
// members take to find each other after a cut.
const debtFarewell = 4 * time.Second

// Repay gives a node that is to leave the time to pay what it has spent as shares, 4 s at most,
// and half of what ctx leaves. One that is cut off from most members waits only for the sake of
// limits that all sides together must not exceed. What it owes after that is forgiven.
func (c *Custody) Repay(ctx context.Context) {
	if c.guard == nil {
		return
	}
	within := debtFarewell
	if deadline, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for c.guard.indebted() {
		select {
		case <-ctx.Done():
			c.log.Warn("leaving with debts: what this node has admitted while others were out of reach is not charged")
			return
		case <-time.After(payEvery / 4):
		}
	}
}

// indebted reports whether this node owes something that is worth the wait.
func (g *guard) indebted() bool {
	s := g.side.Load()
	for _, conserve := range g.Debts {
		if conserve || s != nil && 2*len(s.members) > s.all {
			return true
		}
	}
	return false
}
