package ledger

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// UsageReader lists the usage of one policy, a partition at a time. Only Copy needs the ledger's lock.
type UsageReader struct {
	// Scope and Salt are those of the policy's latest reset.
	Scope limiter.CounterScope
	Salt  uint64
	// Resets has the recent resets, including that one.
	Resets Resets
	// Limits has the policy's limits by tag. Only they identify the counters of earlier releases.
	Limits map[uint64]*limiter.Limit
	// Descriptions and the next two fields are set by Copy.
	Descriptions Descriptions
	// Undescribed is the time in which an earlier release has had the book, and may have deleted descriptions.
	Undescribed struct{ From, To int64 }
	// HasImported is set if the book has got counts from a backup, or was damaged.
	HasImported bool

	entries []Entry
	// unsettled has the periods that a receipt or a call in progress can still change.
	unsettled map[periodID]bool
	periods   []UsagePeriod
}

// Account is what a key has used of one limit.
type Account struct {
	// Policy is the Scope.Policy.
	Policy        uint64
	Fingerprint   limiter.Subject
	Tag           uint64
	Key, Currency string
	// Periods has those with usage, the oldest first. They do not overlap.
	Periods []UsagePeriod
	// CutUntil is 0 unless the account has MaxUsagePeriods. Those that ended by then have made room for them.
	CutUntil int64
}

// Copy takes what the reader needs from the book of a partition.
func (r *UsageReader) Copy(m *Machine, now limiter.Instant, p int) {
	r.entries = r.entries[:0]
	r.Descriptions = m.Descriptions(p, r.Scope.Policy)
	r.copyOrigin(m, now.Wall, p)
	if r.unsettled == nil {
		r.unsettled = make(map[periodID]bool)
	}
	clear(r.unsettled)
	for key, value := range m.Entries(p) {
		if isCounter(key) || kindOf(key) == kindUsage {
			r.entries = append(r.entries, Entry{key, value})
		}
		r.noteReceipt(now, key, value)
	}
	for _, c := range m.waiting[p] {
		for _, e := range c.replaced {
			r.noteReceipt(now, e.Key, e.Value) // its settlement may yet be rolled back
		}
	}
}

func (r *UsageReader) copyOrigin(m *Machine, now int64, p int) {
	var stored Value
	if h := m.holdings[p]; h != nil {
		stored = h.entries.get(m.originKey(p))
	}
	o := originOf(stored)
	r.HasImported = o.imported != 0
	r.Undescribed.From = o.began
	r.Undescribed.To = 0
	if stored.Exists() && o.described != fromTheStart {
		r.Undescribed.To = cmp.Or(o.described, now)
	}
}

func (r *UsageReader) noteReceipt(now limiter.Instant, key Key, value Value) {
	if !isOpenReceipt(key, value) {
		return
	}
	// The entry of a share's receipt outlasts the time in which a caller can settle it.
	settleBy := receiptCheckedAt(value) + receiptLife + repeatWindow
	if min(value.End, settleBy) <= now.Wall {
		return
	}
	for _, c := range receiptOf(key, value).charges {
		r.unsettled[periodID{c.limit(key), c.end}] = true
	}
}

// IsUnsettled reports whether a receipt can still change a period of a.
func (r *UsageReader) IsUnsettled(a *Account, p *UsagePeriod) bool {
	return r.unsettled[periodID{keyLimit{a.Fingerprint.Lo, a.Tag}, p.End}]
}

// compareAccounts ignores Subject.Hi, which differs between the entries of one account after a reset of the policy.
func compareAccounts(a, b Entry) int {
	if order := cmp.Compare(a.Key.Subject.Lo, b.Key.Subject.Lo); order != 0 {
		return order
	}
	return cmp.Compare(a.Key.Tag, b.Key.Tag)
}

// Accounts yields the accounts of the latest Copy, sorted by Fingerprint.Lo and Tag. Each is valid until the next.
func (r *UsageReader) Accounts(yield func(*Account) bool) {
	slices.SortFunc(r.entries, compareAccounts)
	var a Account
	for rest := r.entries; len(rest) > 0; {
		n := 1
		for n < len(rest) && compareAccounts(rest[0], rest[n]) == 0 {
			n++
		}
		a = r.account(rest[:n])
		rest = rest[n:]
		if len(a.Periods) > 0 && !yield(&a) {
			return
		}
	}
}

// account combines a usage entry and its counters. The result has no periods if they are of another policy.
func (r *UsageReader) account(entries []Entry) Account {
	a := Account{Policy: r.Scope.Policy, Tag: entries[0].Key.Tag}
	u := usageEntry{periods: r.periods[:0]}
	i := slices.IndexFunc(entries, Entry.IsUsage)
	if i >= 0 && usagePolicyOf(entries[i].Value) == r.Scope.Policy {
		a.Fingerprint = entries[i].Key.Subject
		u = usageOf(entries[i].Value, u.periods)
	}
	if len(u.periods) == maxListedPeriods {
		a.CutUntil = u.periods[0].Start
	}
	for _, e := range entries {
		if info, listed := r.periodInfoOf(e); listed {
			a.Fingerprint = usageKey(e.Key, info.salt).Subject
			u.currency = info.currency
			u.add(info.UsagePeriod)
		}
	}
	r.periods = slices.DeleteFunc(u.periods, func(p UsagePeriod) bool { return p.Used <= 0 })
	for i := 1; i < len(r.periods); i++ {
		// After a change of the billing day, a period begins later than its calendar says.
		r.periods[i].Start = max(r.periods[i].Start, r.periods[i-1].End)
	}
	a.Key = u.key
	a.Currency = u.currency
	a.Periods = r.periods
	return a
}

// periodInfoOf returns the periodInfo of e, if it is a counter of the policy.
func (r *UsageReader) periodInfoOf(e Entry) (info periodInfo, listed bool) {
	if e.IsUsage() {
		return info, false
	}
	scope := scopeOf(e.Value)
	hasScope := scope != limiter.CounterScope{}
	if hasScope && (scope.Policy != r.Scope.Policy || r.Resets.Cleared(scope, e.End)) {
		return info, false
	}
	if info, found := periodInfoOf(e.Value); found {
		return info, true
	}

	// An earlier release has written the counter, so only the policy can describe its period.
	l := r.Limits[e.Key.Tag]
	if l == nil {
		return info, false
	}
	info = periodInfo{UsagePeriod: NewUsagePeriod(l, e.End), salt: r.Salt, currency: currencyOf(l)}
	info.Used = e.Units
	return info, true
}
