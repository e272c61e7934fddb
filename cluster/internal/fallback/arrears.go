package fallback

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/internal/randid"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// What was spent of a key while its counters were out of reach is owed to them: it
// is charged as soon as somebody counts the key by its whole limit again. The share
// remembers it all the same. A new one with each loss of contact would, on a
// network that comes and goes, add up to any number of limits.

const (
	// maxArrears bounds the counters with pending usage. Usage beyond that is never
	// charged to the owner.
	maxArrears = 1 << 17
	// maxLimits bounds the limits that pending keys share a copy of.
	maxLimits = 1 << 10
)

// arrears are what this node has spent of others' keys and not yet paid.
type arrears struct {
	clock *base.Clock
	news  chan struct{} // has room for one signal: there are some

	// folds keeps a call from overtaking a debt on its way into this node's own counters. folding
	// is set meanwhile: it may have been the last.
	folds   sync.Mutex
	folding atomic.Bool

	mu sync.Mutex
	// table counts what is owed, by the whole limits.
	table *limiter.Table
	debts map[limiter.Subject]debt
	owed  atomic.Int64 // how many there are
	// conserved is the sum of open's conserved.
	conserved atomic.Int64
	// limits has the copies that debts point to.
	limits map[limiter.Limit]*limiter.Limit
	// open counts them by partition, with those whose payment is on its way.
	open [ring.Partitions]struct{ all, conserved int32 }
}

// debt says of one key what there is in the table.
type debt struct {
	// charges are its limits, at a cost of 1.
	charges []limiter.Charge
	// unsure is the last call for some of it that may have been charged. Zero: none.
	unsure unanswered
	// conserve is that of the calls.
	conserve bool
	// slots are those that a side's part has granted. Their holders renew them with whoever has
	// the key.
	slots map[limiter.LeaseID]slot
}

// unanswered is a call to an owner that had no answer in time.
type unanswered struct {
	owner string
	at    time.Time
}

// reached reports whether the owner was only slow: if the session to it has not been up all
// the time since, nothing reached it.
func (u unanswered) reached(v *base.View) bool {
	peer := v.Sessions[u.owner]
	return peer != nil && peer.Lasts() > time.Since(u.at)
}

func newArrears(clock *base.Clock) *arrears {
	return &arrears{
		clock: clock, news: make(chan struct{}, 1), limits: make(map[limiter.Limit]*limiter.Limit),
		table: limiter.NewTable(limiter.TableOptions{MaxKeys: maxArrears}), debts: make(map[limiter.Subject]debt),
	}
}

// owe remembers what call has charged a share. unsure is not zero if its owner may have
// charged it, too.
func (a *arrears) owe(call *limiter.Call, results []limiter.Result, unsure unanswered) {
	admitted := !slices.ContainsFunc(results, base.Denied)
	owed := *call
	switch call.Op {
	case limiter.Take, limiter.Acquire, limiter.Occupy:
		owed = confirmation(call)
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

// confirmation charges what call does, but for slots, whatever the limits say.
func confirmation(call *limiter.Call) limiter.Call {
	owed := *call
	owed.Op, owed.Hold, owed.Lease, owed.TTL = limiter.Confirm, randid.New[limiter.HoldID](), limiter.LeaseID{}, 0
	return owed
}

// restore is for a payment that was taken and not made.
func (a *arrears) restore(owed *limiter.Call, unsure unanswered) {
	a.add(new(confirmation(owed)), unsure)
	a.track(owed)
}

func (a *arrears) add(owed *limiter.Call, unsure unanswered) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.table.Do(a.clock.Now(), owed, make([]limiter.Result, len(owed.Charges))) != nil {
		return // there is no room for more
	}
	d, known := a.debts[owed.Subject]
	if known {
		defer a.count(owed.Subject, d.conserve, -1) // last, so that conserved does not touch 0
	}
	d.conserve = d.conserve || owed.Conserve
	a.count(owed.Subject, d.conserve, 1)
	if unsure.at.After(d.unsure.at) {
		d.unsure = unsure
	}
	for _, c := range owed.Charges {
		same := func(k limiter.Charge) bool { return k.Tag == c.Tag && k.Limit.Algorithm == c.Limit.Algorithm }
		if !slices.ContainsFunc(d.charges, same) && len(d.charges) < limiter.MaxCharges {
			d.charges = append(d.charges, limiter.Charge{Limit: a.keep(c.Limit), Tag: c.Tag, Cost: 1})
		}
	}
	a.debts[owed.Subject] = d
	a.owed.Store(int64(len(a.debts)))
	base.Signal(a.news)
}

// count adds n to the open debts. The caller holds mu.
func (a *arrears) count(subject limiter.Subject, conserve bool, n int32) {
	open := &a.open[ring.Partition(subject.Point())]
	if open.all += n; conserve {
		open.conserved += n
		a.conserved.Add(int64(n))
	}
}

// keep returns a copy of l, whose memory is the caller's. Keys with equal limits share
// one copy. The caller holds mu.
func (a *arrears) keep(l *limiter.Limit) *limiter.Limit {
	kept := a.limits[*l]
	if kept == nil {
		if len(a.limits) == maxLimits {
			clear(a.limits)
		}
		kept = new(*l)
		a.limits[*l] = kept
	}
	return kept
}

// subjects lists the keys with pending usage, in no particular order.
func (a *arrears) subjects() []limiter.Subject {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.AppendSeq(make([]limiter.Subject, 0, len(a.debts)), maps.Keys(a.debts))
}

// peeks returns a peek for each of the keys that still has pending usage.
func (a *arrears) peeks(subjects []limiter.Subject) []limiter.Job {
	a.mu.Lock()
	defer a.mu.Unlock()
	jobs := make([]limiter.Job, 0, len(subjects))
	for _, subject := range subjects {
		if d, pending := a.debts[subject]; pending {
			jobs = append(jobs, newJob(&limiter.Call{Op: limiter.Peek, Subject: subject, Charges: d.charges, Conserve: d.conserve}))
		}
	}
	return jobs
}

// remind signals that something is owed, if that is so.
func (a *arrears) remind() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.debts) > 0 {
		base.Signal(a.news)
	}
}

// take is what is owed of a key, which is then the caller's to pay. unsure is that of
// the debt. No payments: it is so long ago that it does not count any more.
func (a *arrears) take(subject limiter.Subject) (payments []limiter.Call, unsure unanswered) {
	a.mu.Lock()
	defer a.mu.Unlock()
	d, known := a.debts[subject]
	if !known {
		return nil, unsure
	}
	now := a.clock.Now()
	a.count(subject, d.conserve, -1)
	delete(a.debts, subject)
	a.owed.Store(int64(len(a.debts)))
	payments = d.occupations(subject, now)
	owed := limiter.Call{Op: limiter.Confirm, Subject: subject, Hold: randid.New[limiter.HoldID](), Conserve: d.conserve}
	results := make([]limiter.Result, len(d.charges))
	whole := limiter.Call{Op: limiter.Peek, Subject: subject, Charges: d.charges}
	if a.table.Do(now, &whole, results) != nil {
		return payments, d.unsure
	}
	for i, c := range d.charges {
		if c.Cost = c.Limit.Capacity() - results[i].Remaining; c.Cost > 0 {
			owed.Charges = append(owed.Charges, c)
		}
	}
	whole.Op = limiter.Reset
	_ = a.table.Do(now, &whole, results) // which it has just answered
	if len(owed.Charges) > 0 {
		payments = append(payments, owed)
	}
	return payments, d.unsure
}

// owesAvailable reports whether a key has pending usage, and only of available limits.
func (a *arrears) owesAvailable(subject limiter.Subject) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	d, owes := a.debts[subject]
	return owes && !d.conserve
}

// Pending yields the partitions of which this node has spent something that it has not
// yet paid, and whether that may be of a limit that all sides together must not exceed. Nothing
// can be spent meanwhile.
func (s *Share) Pending(yield func(partition int, conserve bool) bool) {
	a := s.arrears
	a.mu.Lock()
	defer a.mu.Unlock()
	for p, open := range &a.open {
		if open.all > 0 && !yield(p, open.conserved > 0) {
			return
		}
	}
}

// PendingConserved reports whether usage of a conserved limit has yet to be reconciled.
func (s *Share) PendingConserved() bool { return s.arrears.conserved.Load() > 0 }
