package ledger

import (
	"slices"
	"time"
)

// Retention is what the node's own policies say about how long to keep closed periods. It only prolongs
// what the calls have said. So a longer keep_usage also applies to keys that are not in use, and a node
// with outdated policies deletes nothing early.
type Retention struct {
	// Keep has the keep_usage of each Scope.Policy.
	Keep map[uint64]time.Duration
	// ByTag says how long to keep the counters of earlier releases, which have no terms.
	ByTag map[uint64]time.Duration
}

// SetRetention replaces Options.Retention.
func (m *Machine) SetRetention(r Retention) { m.o.Retention = r }

// HasSeenKeys reports whether the disk may have the text of a key, even if that is deleted.
func (m *Machine) HasSeenKeys() bool { return m.hasSeenKeys }

// ListingTime returns how much longer than promised a period is kept, so that a list which has begun
// can be finished. That is about a day for a month.
func ListingTime(promised time.Duration) time.Duration {
	return min(max(promised/24, time.Minute), 24*time.Hour)
}

// Promised returns for how long after its end p can be listed, if its policy has the given keep_usage now.
func (p UsagePeriod) Promised(keep time.Duration) time.Duration {
	longest := max(p.Following, p.keep, int64(keep))
	return time.Duration(min(longest, never-p.End))
}

func (r *Retention) periodKeptUntil(policy uint64, p UsagePeriod) int64 {
	promised := p.Promised(r.Keep[policy])
	return p.End + int64(promised+ListingTime(promised))
}

// KeptUntil returns when an entry can be deleted, or for a usage entry its oldest period.
func (r *Retention) KeptUntil(e Entry) int64 {
	if e.IsUsage() {
		return r.periodKeptUntil(e.policyHash(), oldestPeriod(e.Value))
	}
	if !e.Key.Algorithm.Windowed() || e.Units <= 0 || e.End == never {
		return e.End
	}
	if t, found := termsOf(e.Value); found {
		return r.periodKeptUntil(scopeOf(e.Value).Policy, t.UsagePeriod)
	}
	return e.End + int64(r.ByTag[e.Key.Tag])
}

// expiryOf returns when the sweep must look at an entry, which exists, again.
func (m *Machine) expiryOf(key Key, value Value) int64 {
	isClosed := key.Algorithm == kindUsage || (key.Algorithm.Windowed() && value.End <= m.history.now)
	if !isClosed {
		return value.End
	}
	until := m.o.Retention.KeptUntil(Entry{key, value})
	started := m.history.started.Wall
	if until != value.End && until <= started {
		return started + day // the clock may be wrong, and the operator needs time to notice that
	}
	return until
}

// withoutExpired returns a usage entry without the periods that need not be kept any more.
func (m *Machine) withoutExpired(value Value, now int64) Value {
	u := usageOf(value, nil)
	u.periods = slices.DeleteFunc(u.periods, func(p UsagePeriod) bool { return m.o.Retention.periodKeptUntil(u.policy, p) <= now })
	return u.value()
}
