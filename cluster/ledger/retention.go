package ledger

import (
	"maps"
	"math"
	"slices"
	"time"
)

// Retention is what the node's own policies say about closed periods. It only prolongs what the calls and
// the stored descriptions have said. So a longer keep_usage also applies to keys that are not in use, and
// a node with outdated policies deletes nothing early.
type Retention struct {
	// Policies describes the policies that have durable limits, by Scope.Policy.
	Policies map[uint64]Description
	// ByTag says how long to keep the counters of earlier releases, which have no periodInfo.
	ByTag map[uint64]time.Duration
	// Billed has the policies whose closed periods stand for money.
	Billed map[uint64]bool
}

// SetRetention replaces Options.Retention.
func (m *Machine) SetRetention(r Retention) {
	changed := !maps.Equal(r.Policies, m.options.Retention.Policies)
	m.options.Retention = r
	if !changed {
		return
	}
	for _, h := range m.holdings {
		if h != nil {
			h.reviewAt = atOnce
		}
	}
}

// Include prolongs r to the longest keep_usage in e, which has the descriptions of a policy.
func (r *Retention) Include(e Entry) {
	policy := describedPolicy(e.Key)
	own := r.Policies[policy]
	own.Keep = max(own.Keep, descriptionsOf(e.Value).KeepSince(0))
	r.Policies[policy] = own
}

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

	// After a change of the billing day, the next period can be too short for a billing job to see this one.
	// Ordinary periods differ by less than a tenth, as February does from January.
	if length := p.End - p.Start; p.Following < length-length/10 {
		longest = max(longest, length)
	}
	return time.Duration(min(longest, never-p.End))
}

func (r *Retention) periodKeptUntil(policy uint64, p UsagePeriod, stored Descriptions) int64 {
	keep := max(r.Policies[policy].Keep, stored.KeepSince(p.Start))
	promised := p.Promised(keep)
	return p.End + int64(promised+ListingTime(promised))
}

// KeptUntil returns when an entry can be deleted, or for a usage entry its oldest period.
// stored has the descriptions of its policy, and may be empty.
func (r *Retention) KeptUntil(e Entry, stored Descriptions) int64 {
	if e.IsUsage() {
		until := r.periodKeptUntil(usagePolicyOf(e.Value), oldestPeriod(e.Value), stored)
		return min(until, emptiedKeptUntil(e.Value))
	}
	becomesClosedPeriod := isCounter(e.Key) && e.Units > 0 && e.End != never
	if !becomesClosedPeriod {
		return e.End
	}
	if info, found := periodInfoOf(e.Value); found {
		return r.periodKeptUntil(scopeOf(e.Value).Policy, info.UsagePeriod, stored)
	}
	return e.End + int64(r.ByTag[e.Key.Tag])
}

// emptiedKeptUntil returns when to delete a usage entry that has only the chronology of a lifetime quota
// without usage. For any other entry it returns the highest time.
func emptiedKeptUntil(v Value) int64 {
	if hasKeyText(v) || oldestPeriod(v).End != never {
		return math.MaxInt64
	}
	lifetime := usageOf(v, nil).periods[0]
	t := lifetime.readChronology(nil)
	if t.totals().spilled > 0 {
		return math.MaxInt64
	}
	return t.latest()*int64(time.Millisecond) + maxResetMemory
}

// keptUntil is Retention.KeptUntil with the descriptions that a book has stored.
func (m *Machine) keptUntil(b *storedBook, e Entry) int64 {
	return m.options.Retention.KeptUntil(e, m.descriptionsIn(b, e.policy()))
}

// isKeptAfterEnd reports whether e is a counter whose period has ended, but can still be listed.
func (m *Machine) isKeptAfterEnd(b *storedBook, e Entry, now int64) bool {
	return e.End <= now && now < m.keptUntil(b, e)
}

// expiryOf returns when the sweep must look at an entry, which exists, again.
func (m *Machine) expiryOf(b *storedBook, key Key, value Value) int64 {
	if end, ok := lastsWithPeriods(key, value); ok && end != never {
		return m.deletableAt(end, end) // and then only once its period is gone
	}
	isClosed := kindOf(key) == kindUsage || (isCounter(key) && value.End <= m.history.now)
	if !isClosed {
		return value.End
	}
	until := m.keptUntil(b, Entry{key, value})
	switch {
	case kindOf(key) == kindUsage:
		return m.deletableAt(oldestPeriod(value).End, until)
	case until == value.End:
		return m.sweptAt(until)
	default:
		return m.deletableAt(value.End, until)
	}
}

// deletableAt returns when to delete a period that has the given end, and must be kept until a time.
func (m *Machine) deletableAt(end, until int64) int64 {
	if min(end, until) > m.history.started.Wall {
		return until // this run has seen all of that time pass
	}
	return m.history.certainAt(until)
}

// withoutExpired returns a usage entry without the periods that need not be kept any more.
func (m *Machine) withoutExpired(b *storedBook, value Value, now int64) Value {
	if m.deletableAt(never, emptiedKeptUntil(value)) <= now {
		return Value{}
	}
	u := usageOf(value, nil)
	stored := m.descriptionsIn(b, u.policy)
	isExpired := func(p UsagePeriod) bool {
		until := m.options.Retention.periodKeptUntil(u.policy, p, stored)
		return m.deletableAt(p.End, until) <= now
	}
	u.periods = slices.DeleteFunc(u.periods, isExpired)
	return u.value()
}
