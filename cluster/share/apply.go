package share

import (
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Apply charges the pending usage of a key whose counters are in table, so that the next check sees
// it. It leaves keys with durable or conserved usage to [Share.Pass]. The owner has reserved
// room for conserved usage, and its replicas must confirm it.
func (s *Share) Apply(now limiter.Instant, subject limiter.Subject, table *limiter.Table) {
	l := s.pending
	if l.numKeys.Load() == 0 || !table.Has(ring.Partition(subject.Point())) {
		return
	}

	// The lock is held until the usage is charged, so a concurrent check waits for it.
	l.mu.Lock()
	defer l.mu.Unlock()
	a, pending := l.accounts[subject]
	if !pending || a.conserve || a.durable() {
		return
	}

	for _, u := range a.calls(subject, now) {
		u.Hold = token.RandomID[limiter.HoldID]() // a Confirm needs one, and charges even if it is unknown
		u.Quiet = true                            // nobody reads the results
		results := make([]limiter.Result, len(u.Charges))
		if err := table.Do(now, &u.Call, results); err != nil {
			// The counters have just been handed off, or the table is full. The next pass sends the call.
			u.Hold = limiter.HoldID{} // a reconciled call has a number instead
			l.countLocked(subject, false, 1)
			l.unapplied = append(l.unapplied, u)
			cluster.Signal(l.wake)
		}
	}
	l.replaceLocked(subject, &a, new(account))
}
