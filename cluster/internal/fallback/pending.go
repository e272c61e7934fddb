package fallback

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/countercall"
	"github.com/murmurate/murmurate/internal/randid"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	// maxPending bounds the counters with pending usage. Usage beyond that is never
	// charged to the owner.
	maxPending = 1 << 17
	// maxLimits bounds the limits that pending keys share a copy of.
	maxLimits = 1 << 10
)

// pendingUsage is what this node has admitted from its share and not yet charged to the owners.
//
// It is separate from the share's counters, which keep their count after reconciliation.
// Otherwise a flapping network would give the node a new share with every split.
type pendingUsage struct {
	clock *base.Clock
	wake  chan struct{} // signals that there is usage to reconcile; capacity 1

	// applyMu makes a check wait while [Share.Apply] charges pending usage. applying is set
	// meanwhile, because numKeys may already be 0.
	applyMu  sync.Mutex
	applying atomic.Bool

	mu sync.Mutex
	// table counts the pending units against the whole limits, so that they expire as the
	// owner's would.
	table   *limiter.Table
	keys    map[limiter.Subject]pendingKey
	numKeys atomic.Int64 // len(keys)
	// limits interns the limits that keys point to.
	limits map[limiter.Limit]*limiter.Limit
	// open counts the pending keys and the unanswered calls of each partition.
	open [ring.Partitions]struct{ all, conserved int32 }
	// conserved is the sum of open[p].conserved.
	conserved atomic.Int64
	// total is the sum of open[p].all.
	total atomic.Int64
}

// pendingKey describes the pending usage of one key.
type pendingKey struct {
	// charges lists the key's limits, each at a cost of 1.
	charges []limiter.Charge
	// timedOut is the key's latest check that the owner may have charged too, or zero.
	timedOut timeout
	// conserve is set if any of the calls had Conserve.
	conserve bool
	// slots are the concurrency slots granted from the share. Their holders will renew them
	// with the owner.
	slots map[limiter.LeaseID]slot
	// counter is set if the key is a plain counter. It has no charges or slots then.
	counter *counter.Local
}

// timeout records a check that its owner did not answer in time.
type timeout struct {
	owner string
	at    time.Time
}

// delivered reports whether the owner was only slow, and so has charged the check. That is
// assumed if the session to it has been up ever since.
func (t timeout) delivered(v *base.View) bool {
	peer := v.Sessions[t.owner]
	return peer != nil && peer.Lasts() > time.Since(t.at)
}

func newPendingUsage(clock *base.Clock) *pendingUsage {
	p := &pendingUsage{
		clock: clock, wake: make(chan struct{}, 1), limits: make(map[limiter.Limit]*limiter.Limit),
		table: limiter.NewTable(limiter.TableOptions{MaxKeys: maxPending}), keys: make(map[limiter.Subject]pendingKey),
	}
	clock.Attach(p.table)
	return p
}

// record adds what call has charged to the share. timedOut is not zero if the owner may
// have charged it too.
func (p *pendingUsage) record(call *limiter.Call, results []limiter.Result, timedOut timeout) {
	admitted := !slices.ContainsFunc(results, base.Denied)
	usage := *call
	switch call.Op {
	case limiter.Take, limiter.Acquire, limiter.Occupy:
		usage = confirmation(call)
	case limiter.Confirm, limiter.Settle:
	case limiter.Reset:
		dropped, _ := p.take(call.Subject)
		p.done(dropped...)
		return
	default:
		return
	}
	if admitted {
		p.add(&usage, timedOut)
	}
}

// confirmation returns a call that charges the units of call even beyond the limits. It
// occupies no slots.
func confirmation(call *limiter.Call) limiter.Call {
	c := *call
	c.Op, c.Hold, c.Lease, c.TTL = limiter.Confirm, randid.New[limiter.HoldID](), limiter.LeaseID{}, 0
	return c
}

// restore puts back a call from take that was not charged.
func (p *pendingUsage) restore(call *limiter.Call, timedOut timeout) {
	p.add(new(confirmation(call)), timedOut)
	p.trackSlots(call)
}

func (p *pendingUsage) add(call *limiter.Call, timedOut timeout) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.table.Do(p.clock.Now(), call, make([]limiter.Result, len(call.Charges))) != nil {
		return // the table is full
	}
	key, known := p.keys[call.Subject]
	if known {
		defer p.count(call.Subject, key.conserve, -1) // last, so that conserved does not touch 0
	}
	key.conserve = key.conserve || call.Conserve
	p.count(call.Subject, key.conserve, 1)
	if timedOut.at.After(key.timedOut.at) {
		key.timedOut = timedOut
	}
	for _, c := range call.Charges {
		same := func(k limiter.Charge) bool { return k.Tag == c.Tag && k.Limit.Algorithm == c.Limit.Algorithm }
		if !slices.ContainsFunc(key.charges, same) && len(key.charges) < limiter.MaxCharges {
			key.charges = append(key.charges, limiter.Charge{Limit: p.intern(c.Limit), Tag: c.Tag, Cost: 1})
		}
	}
	p.keys[call.Subject] = key
	p.numKeys.Store(int64(len(p.keys)))
	base.Signal(p.wake)
}

// count adds n to the open count of a key's partition. The caller holds mu.
func (p *pendingUsage) count(subject limiter.Subject, conserve bool, n int32) {
	p.total.Add(int64(n))
	open := &p.open[ring.Partition(subject.Point())]
	if open.all += n; conserve {
		open.conserved += n
		p.conserved.Add(int64(n))
	}
}

// intern returns a copy of l, because the caller may reuse l. Keys with equal limits share
// one copy. The caller holds mu.
func (p *pendingUsage) intern(l *limiter.Limit) *limiter.Limit {
	interned := p.limits[*l]
	if interned == nil {
		if len(p.limits) == maxLimits {
			clear(p.limits)
		}
		interned = new(*l)
		p.limits[*l] = interned
	}
	return interned
}

// subjects lists the keys with pending usage, in no particular order.
func (p *pendingUsage) subjects() []limiter.Subject {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.AppendSeq(make([]limiter.Subject, 0, len(p.keys)), maps.Keys(p.keys))
}

// peeks returns a peek for each of the keys that still has pending usage.
func (p *pendingUsage) peeks(subjects []limiter.Subject) []limiter.Job {
	p.mu.Lock()
	defer p.mu.Unlock()
	jobs := make([]limiter.Job, 0, len(subjects))
	for _, subject := range subjects {
		if key, pending := p.keys[subject]; key.counter != nil {
			jobs = append(jobs, newJob(countercall.Get(subject, limiter.ForReconcile)))
		} else if pending {
			jobs = append(jobs, newJob(&limiter.Call{Op: limiter.Peek, Subject: subject, Charges: key.charges, Conserve: key.conserve}))
		}
	}
	return jobs
}

// take removes the pending usage of a key and returns the calls that charge it, without
// their Hold. There are none if the usage has expired. Each call still counts as pending
// until it is passed to done.
func (p *pendingUsage) take(subject limiter.Subject) (calls []*usageCall, timedOut timeout) {
	p.mu.Lock()
	defer p.mu.Unlock()
	key, known := p.keys[subject]
	if !known {
		return nil, timedOut
	}
	now := p.clock.Now()
	calls = key.slotCalls(subject, now)
	if units := p.takeUnits(subject, &key, now); len(units.Charges) > 0 {
		calls = append(calls, units)
	}
	p.count(subject, key.conserve, int32(len(calls))-1)
	delete(p.keys, subject)
	p.numKeys.Store(int64(len(p.keys)))
	return calls, key.timedOut
}

// takeUnits resets a key's pending counters and returns the call that charges what they
// had counted. The caller holds mu.
func (p *pendingUsage) takeUnits(subject limiter.Subject, key *pendingKey, now limiter.Instant) *usageCall {
	u := &usageCall{Call: limiter.Call{Op: limiter.Confirm, Subject: subject, Conserve: key.conserve}, taken: now}
	results := make([]limiter.Result, len(key.charges))
	whole := limiter.Call{Op: limiter.Peek, Subject: subject, Charges: key.charges}
	if p.table.Do(now, &whole, results) != nil {
		return u
	}
	for i, c := range key.charges {
		if c.Cost = c.Limit.Capacity() - results[i].Remaining; c.Cost <= 0 {
			continue
		}
		lifetime := results[i].ResetAfter
		if c.Limit.Algorithm == limiter.SlidingWindow && !key.conserve {
			// The usage fades during the next window, but a resend would charge it in full.
			// Only a conserved limit prefers that to losing it.
			lifetime = c.Limit.WindowEnd(now)
		}
		u.Charges, u.lifetimes = append(u.Charges, c), append(u.lifetimes, lifetime)
	}
	whole.Op = limiter.Reset
	_ = p.table.Do(now, &whole, results) // the peek has shown that the call is valid
	return u
}

// done reports that calls from take were charged or dropped.
func (p *pendingUsage) done(calls ...*usageCall) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, u := range calls {
		p.count(u.Subject, u.Conserve, -1)
	}
}

// onlyAvailable reports whether a key has pending usage, and only of available limits.
func (p *pendingUsage) onlyAvailable(subject limiter.Subject) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	key, pending := p.keys[subject]
	return pending && !key.conserve && key.counter == nil
}

// Pending yields each partition with usage that is not yet reconciled, and whether any of
// that usage is of a conserved limit. Calls that spend the share block until it returns.
func (s *Share) Pending(yield func(partition int, conserve bool) bool) {
	p := s.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	for partition, open := range &p.open {
		if open.all > 0 && !yield(partition, open.conserved > 0) {
			return
		}
	}
}

// PendingConserved reports whether usage of a conserved limit has yet to be reconciled.
func (s *Share) PendingConserved() bool { return s.pending.conserved.Load() > 0 }
