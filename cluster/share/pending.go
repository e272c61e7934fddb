package share

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/ring"
)

const (
	// maxPending bounds the pending amounts, entries and plain counters. Usage beyond that
	// is never charged to the owner, unless its group has little; see [limiter.GroupTally.Admits].
	maxPending = 1 << 17
	// maxLimits bounds the limits that amounts share a copy of.
	maxLimits = 1 << 10
)

// pendingUsage is the difference between what this node's callers were told
// and what the owners have counted.
//
// It is separate from the share's counters, which keep their count after reconciliation.
// Otherwise a flapping network would give the node a new share with every split.
//
// Invariants:
//   - No stored account is empty, so size is at least the number of accounts.
//   - numKeys is the number of accounts.
//   - Usage counts in open and total until it is charged or dropped: first as an account, and
//     then as the calls that were made from that account.
//   - The conserved counts are never negative, and never exceed the counts of all usage.
type pendingUsage struct {
	clock Clock
	wake  chan struct{} // signals that there is usage to reconcile; capacity 1
	store *usageStore   // nil without a data directory

	// mu guards the fields below. The atomic ones can be read without it.
	mu       sync.Mutex
	accounts map[limiter.Subject]account
	numKeys  atomic.Int64              // len(accounts)
	size     limiter.GroupTally[group] // the sum of their sizes
	// unapplied are calls that [Share.Apply] could not charge. They have no numbers yet.
	unapplied []*usageCall
	// limits interns the limits that amounts point to.
	limits map[limiter.Limit]*limiter.Limit
	// getOp is the Get that reads the copy of a plain counter. Reusing it saves an allocation.
	getOp [1]keyspace.CounterOp
	// open counts the accounts and the unanswered calls of each partition.
	open [ring.Partitions]struct{ all, conserved int32 }
	// conserved is the sum of open[p].conserved.
	conserved atomic.Int64
	// total is the sum of open[p].all.
	total atomic.Int64
}

func newPendingUsage(clock Clock) *pendingUsage {
	return &pendingUsage{
		clock:    clock,
		wake:     make(chan struct{}, 1),
		limits:   make(map[limiter.Limit]*limiter.Limit),
		accounts: make(map[limiter.Subject]account),
	}
}

// edit runs change on the account of a key, with the lock held. If there is no room, it discards a
// change that makes the account larger.
func (l *pendingUsage) edit(subject limiter.Subject, change func(a *account, now limiter.Instant)) {
	l.mu.Lock()
	defer l.mu.Unlock()

	before := l.accounts[subject]
	after := before
	full := l.size.Total() >= maxPending
	if full {
		// The change may be discarded, so it must not write to the stored account's slices.
		after.amounts = slices.Clone(after.amounts)
		after.entries = slices.Clone(after.entries)
	}
	change(&after, l.clock.Now())
	if after.size() > before.size() && !l.size.Admits(after.group, maxPending) {
		return
	}

	l.replaceLocked(subject, &before, &after)
	if after.size() > 0 {
		cluster.Signal(l.wake)
	}
}

// replaceLocked stores an account, or removes it if it is empty.
func (l *pendingUsage) replaceLocked(subject limiter.Subject, before, after *account) {
	if after.size() > 0 {
		l.accounts[subject] = *after
		// Count up before counting down. PendingConserved takes no lock, and must not see 0 in between.
		l.countLocked(subject, after.conserve, 1)
	} else {
		delete(l.accounts, subject)
	}
	if before.size() > 0 {
		l.countLocked(subject, before.conserve, -1)
	}

	if l.store != nil && (after.size() > 0 || before.size() > 0) {
		l.store.changed[subject] = true
	}

	l.size.Add(after.group, after.size())
	l.size.Add(before.group, -before.size())
	l.numKeys.Store(int64(len(l.accounts)))

	if invariants.Enabled {
		l.checkInvariantsLocked(subject)
	}
}

// countLocked adds n to the open count of a key's partition.
func (l *pendingUsage) countLocked(subject limiter.Subject, conserve bool, n int32) {
	l.total.Add(int64(n))
	open := &l.open[ring.Partition(subject.Point())]
	open.all += n
	if conserve {
		open.conserved += n
		l.conserved.Add(int64(n))
	}
}

// amountOfLocked returns an amount for c's limit. It copies the limit, which the caller may reuse.
func (l *pendingUsage) amountOfLocked(c *limiter.Charge, units, at int64) amount {
	limit := l.limits[*c.Limit]
	if limit == nil {
		if len(l.limits) == maxLimits {
			clear(l.limits)
		}
		limit = new(*c.Limit)
		l.limits[*limit] = limit
	}
	return amount{limit: limit, tag: c.Tag, units: units, at: at}
}

// subjects lists the keys with pending usage, in no particular order.
func (l *pendingUsage) subjects() []limiter.Subject {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.AppendSeq(make([]limiter.Subject, 0, len(l.accounts)), maps.Keys(l.accounts))
}

// peeks returns a peek for each of the keys that still has pending usage.
func (l *pendingUsage) peeks(subjects []limiter.Subject) []limiter.Job {
	l.mu.Lock()
	defer l.mu.Unlock()
	jobs := make([]limiter.Job, 0, len(subjects))
	for _, subject := range subjects {
		if a, pending := l.accounts[subject]; pending {
			jobs = append(jobs, newJob(a.peek(subject)))
		}
	}
	return jobs
}

// take removes the pending usage of a key and returns the calls that charge it, without
// their numbers. There are none if the usage has expired. Each call still counts as pending
// until it is passed to done.
func (s *Share) take(subject limiter.Subject) []*usageCall {
	l := s.pending
	l.mu.Lock()
	defer l.mu.Unlock()

	a := l.accounts[subject]
	now := s.clock.Now()
	if a.counter != nil {
		// If the owner is late again, the next call counts on from this value.
		s.storeCopy(now, a.group, subject, a.counter.Get(now.Wall))
	}

	calls := a.calls(subject, now)
	var from *takenUsage
	if l.store != nil {
		from = &takenUsage{subject: subject, account: a, at: now.Wall, open: len(calls)}
	}
	for _, u := range calls {
		u.from = from
		l.countLocked(subject, u.Conserve, 1)
	}
	l.replaceLocked(subject, &a, new(account))
	return calls
}

// takeUnapplied removes and returns the unapplied calls whose sequences can start a batch.
func (l *pendingUsage) takeUnapplied(blocked map[Sequence]bool) (calls []*usageCall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unapplied = slices.DeleteFunc(l.unapplied, func(u *usageCall) bool {
		ready := !blocked[sequenceOf(&u.Call)]
		if ready {
			calls = append(calls, u)
		}
		return ready
	})
	return calls
}

// done reports that calls from take were charged or dropped.
func (l *pendingUsage) done(calls ...*usageCall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, u := range calls {
		l.countLocked(u.Subject, u.Conserve, -1)
		if u.from != nil {
			l.store.doneLocked(u.from)
		}
		if invariants.Enabled {
			l.checkInvariantsLocked(u.Subject)
		}
	}
}

// dropExpired makes room during a long outage. Until room is short, expired plain counters
// stay, because the owner may still need their expiry.
func (l *pendingUsage) dropExpired() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size.Total() < maxPending/2 {
		return
	}
	now := l.clock.Now().Wall
	for subject, before := range l.accounts {
		after := before
		after.dropExpired(now)
		if after.size() < before.size() {
			l.replaceLocked(subject, &before, &after)
		}
	}
}

// Pending yields each partition with usage that is not yet reconciled, and whether any of
// that usage is of a conserved limit. Calls that spend the share block until it returns.
func (s *Share) Pending(yield func(partition int, conserve bool) bool) {
	l := s.pending
	l.mu.Lock()
	defer l.mu.Unlock()
	for partition, open := range &l.open {
		if open.all > 0 && !yield(partition, open.conserved > 0) {
			return
		}
	}
}

// PendingConserved reports whether usage of a conserved limit has yet to be reconciled.
func (s *Share) PendingConserved() bool { return s.pending.conserved.Load() > 0 }
