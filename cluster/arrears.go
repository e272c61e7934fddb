package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// What was spent of a key while its counters were out of reach is owed to them: it
// is charged as soon as somebody counts the key by its whole limit again. The share
// remembers it all the same. A new one with each loss of contact would, on a
// network that comes and goes, add up to any number of limits.

const (
	// payEvery spaces the attempts.
	payEvery = 100 * time.Millisecond
	// maxArrears bounds the counters that are remembered. What is spent of others is
	// forgiven.
	maxArrears = 1 << 16
	// payAtOnce is how many keys one attempt is about.
	payAtOnce = 1 << 12
)

// arrears are what this node has spent of others' keys and not yet paid.
type arrears struct {
	clock *Clock
	news  chan struct{} // has room for one signal: there are some

	mu sync.Mutex
	// table counts what is owed, by the whole limits.
	table *limiter.Table
	debts map[limiter.Subject]debt
	owed  atomic.Int64 // how many there are
}

// debt says of one key what there is in the table.
type debt struct {
	// charges are its limits, at a cost of 1.
	charges []limiter.Charge
	// unsure is the last call for some of it that may have been charged. Zero: none.
	unsure unanswered
}

// unanswered is a call to an owner that had no answer in time.
type unanswered struct {
	owner string
	at    time.Time
}

// reached reports whether the owner was only slow: if the session to it has not been up all
// the time since, nothing reached it.
func (u unanswered) reached(v *View) bool {
	peer := v.sessions[u.owner]
	return peer != nil && peer.Lasts() > time.Since(u.at)
}

func newArrears(clock *Clock) *arrears {
	return &arrears{
		clock: clock, news: make(chan struct{}, 1),
		table: limiter.NewTable(limiter.TableOptions{MaxKeys: maxArrears}), debts: make(map[limiter.Subject]debt),
	}
}

// owe remembers what call has charged a share. unsure is not zero if its owner may have
// charged it, too.
func (a *arrears) owe(call *limiter.Call, results []limiter.Result, unsure unanswered) {
	admitted := !slices.ContainsFunc(results, denied)
	owed := *call
	switch call.Op {
	case limiter.Take:
		owed.Op, owed.Hold = limiter.Confirm, newHoldID() // whatever the limits say
	case limiter.Confirm, limiter.Settle:
	case limiter.Reset:
		a.take(call.Subject)
		return
	default:
		return
	}
	if admitted {
		a.add(&owed, unsure)
	}
}

func (a *arrears) add(owed *limiter.Call, unsure unanswered) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.table.Do(a.clock.Now(), owed, make([]limiter.Result, len(owed.Charges))) != nil {
		return // there is no room for more
	}
	d := a.debts[owed.Subject]
	if unsure.at.After(d.unsure.at) {
		d.unsure = unsure
	}
	for _, c := range owed.Charges {
		same := func(k limiter.Charge) bool { return k.Tag == c.Tag && k.Limit.Algorithm == c.Limit.Algorithm }
		if !slices.ContainsFunc(d.charges, same) && len(d.charges) < limiter.MaxCharges {
			limit := *c.Limit // the call's memory is another's
			d.charges = append(d.charges, limiter.Charge{Limit: &limit, Tag: c.Tag, Cost: 1})
		}
	}
	a.debts[owed.Subject] = d
	a.owed.Store(int64(len(a.debts)))
	signal(a.news)
}

// due lists some of those to whom something is owed.
func (a *arrears) due() map[limiter.Subject]debt {
	a.mu.Lock()
	defer a.mu.Unlock()
	due := make(map[limiter.Subject]debt, min(len(a.debts), payAtOnce))
	for subject, d := range a.debts {
		if due[subject] = d; len(due) == payAtOnce {
			break
		}
	}
	return due
}

// remind signals that something is owed, if that is so.
func (a *arrears) remind() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.debts) > 0 {
		signal(a.news)
	}
}

// take is what is owed of a key, which is then the caller's to pay. unsure is that of
// the debt. No charges: it is so long ago that it does not count any more.
func (a *arrears) take(subject limiter.Subject) (owed limiter.Call, unsure unanswered) {
	a.mu.Lock()
	defer a.mu.Unlock()
	d, now := a.debts[subject], a.clock.Now()
	delete(a.debts, subject)
	a.owed.Store(int64(len(a.debts)))
	owed = limiter.Call{Op: limiter.Confirm, Subject: subject, Hold: newHoldID()}
	results := make([]limiter.Result, len(d.charges))
	whole := limiter.Call{Op: limiter.Peek, Subject: subject, Charges: d.charges}
	if a.table.Do(now, &whole, results) != nil {
		return owed, d.unsure
	}
	for i, c := range d.charges {
		if c.Cost = c.Limit.Capacity() - results[i].Remaining; c.Cost > 0 {
			owed.Charges = append(owed.Charges, c)
		}
	}
	whole.Op = limiter.Reset
	_ = a.table.Do(now, &whole, results) // which it has just answered
	return owed, d.unsure
}

// fold charges what is owed of a key to table, which has its counters here: the next call
// must find them as they are.
func (a *arrears) fold(now limiter.Instant, table *limiter.Table, subject limiter.Subject) {
	if a.owed.Load() == 0 {
		return
	}
	a.mu.Lock()
	_, owes := a.debts[subject]
	a.mu.Unlock()
	if !owes {
		return
	}
	call, unsure := a.take(subject)
	if len(call.Charges) > 0 && table.Do(now, &call, make([]limiter.Result, len(call.Charges))) != nil {
		a.add(&call, unsure) // they have just gone
	}
}

// Owes reports whether this node has spent something of keys in such partitions, and not
// yet paid it.
func (s *Share) Owes(of func(partition int) bool) bool {
	a := s.arrears
	if a.owed.Load() == 0 {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for subject := range a.debts {
		if of(ring.Partition(subject.Point())) {
			return true
		}
	}
	return false
}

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
			if ctx.Err() == nil {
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
	owed, unsure := a.take(subject)
	if len(owed.Charges) == 0 || results[0].Source != limiter.SourceStandby && unsure.reached(r.view()) {
		return
	}
	err := r.Do(ctx, &owed, make([]limiter.Result, len(owed.Charges)))
	if isElsewhere(err) || errors.Is(err, ErrNoSession) || errors.Is(err, ErrNoOwner) {
		a.add(&owed, unsure) // surely nobody has charged it
	}
}
