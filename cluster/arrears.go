package cluster

import (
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
	// paying counts the debts that are on their way, by partition.
	paying map[int]int
}

// debt says of one key what there is in the table.
type debt struct {
	// charges are its limits, at a cost of 1.
	charges []limiter.Charge
	// unsure is the last call for some of it that may have been charged. Zero: none.
	unsure unanswered
	// conserve is that of the calls.
	conserve bool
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
		table: limiter.NewTable(limiter.TableOptions{MaxKeys: maxArrears}), debts: make(map[limiter.Subject]debt), paying: make(map[int]int),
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
	d.conserve = owed.Conserve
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
	owed = limiter.Call{Op: limiter.Confirm, Subject: subject, Hold: newHoldID(), Conserve: d.conserve}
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

// owes reports whether something is owed of a key.
func (a *arrears) owes(subject limiter.Subject) bool {
	if a.owed.Load() == 0 {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	_, owes := a.debts[subject]
	return owes
}

// Owes reports whether this node has spent something of keys in such partitions, and not
// yet paid it.
func (s *Share) Owes(of func(partition int) bool) bool {
	a := s.arrears
	a.mu.Lock()
	defer a.mu.Unlock()
	for p := range a.paying {
		if of(p) {
			return true
		}
	}
	for subject := range a.debts {
		if of(ring.Partition(subject.Point())) {
			return true
		}
	}
	return false
}
