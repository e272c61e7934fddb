package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// The end of a period causes no work. Its counter leaves the table, but stays in the book. The call that
// opens the next period moves it to the counter's usage entry, in that call's record.

// keepsUsage reports whether the call names its policy, without which no period can be listed. Calls
// without a stamp do not.
func (d *draft) keepsUsage() bool { return d.stamp.Scope != limiter.CounterScope{} }

// isFreshCheck reports whether the call has the limits that are in force for its key.
func (d *draft) isFreshCheck() bool {
	getsReceipt := d.call.Op == limiter.Peek && d.stamp.Recorded
	isCheck := d.call.Op.Properties().Charges || getsReceipt
	return isCheck && d.call.Purpose == limiter.ForCheck
}

func currencyOf(l *limiter.Limit) string {
	if l.Unit == limiter.Money {
		return l.UnitName
	}
	return ""
}

// usage returns the usage entry of c's counter.
func (d *draft) usage(c *limiter.Charge) usageEntry {
	return usageOf(d.get(d.usageKey(c)), nil)
}

func (d *draft) usageKey(c *limiter.Charge) Key { return usageKey(c.ID(d.call.Subject), d.stamp.Salt) }

func (d *draft) setUsage(c *limiter.Charge, u usageEntry) {
	u.policy = d.stamp.Scope.Policy
	u.currency = currencyOf(c.Limit)
	d.set(d.usageKey(c), u.value())
}

// newPeriodInfo returns the call's periodInfo for a value of c's counter.
func (d *draft) newPeriodInfo(c *limiter.Charge, counter Value) periodInfo {
	info := periodInfo{UsagePeriod: NewUsagePeriod(c.Limit, counter.End), salt: d.stamp.Salt, currency: currencyOf(c.Limit)}
	info.Used = counter.Units
	info.keep = d.stamp.Keep
	return info
}

// periodInfoFor is periodInfoOf, but the call supplies it for a counter of an earlier release.
func (d *draft) periodInfoFor(c *limiter.Charge, counter Value) periodInfo {
	if info, found := periodInfoOf(counter); found {
		return info
	}
	return d.newPeriodInfo(c, counter)
}

// periods returns all known periods of c's counter, including the open one.
func (d *draft) periods(c *limiter.Charge) []UsagePeriod {
	u := d.usage(c)
	if counter := d.counter(c); counter.Exists() {
		u.add(d.periodInfoFor(c, counter).UsagePeriod)
	}
	return u.periods
}

// recordUsage precedes the change of c's counter from old to value, and returns value with its periodInfo.
// r may be nil.
func (d *draft) recordUsage(c *limiter.Charge, old, value Value, r *row) Value {
	if !d.keepsUsage() {
		d.closePeriod(Entry{c.ID(d.call.Subject), old}, value.End)
		return value
	}
	var info periodInfo
	switch {
	case r != nil && r.End == value.End:
		info = r.periodInfo
	case value.End == old.End:
		info = d.periodInfoFor(c, value)
	default:
		info = d.newPeriodInfo(c, value)
	}
	if value.End != old.End {
		d.openPeriod(c, old)
	}
	keptLonger := d.stamp.Keep > info.keep
	info.keep = max(info.keep, d.stamp.Keep)
	if d.stamp.Key != "" && (!info.hasKey || keptLonger) {
		d.storeKey(c, info.UsagePeriod)
		info.hasKey = true
	}
	return value.withPeriodInfo(info)
}

// openPeriod moves the previous value of c's counter, which may be absent, to its usage entry.
func (d *draft) openPeriod(c *limiter.Charge, previous Value) {
	u := d.usage(c)
	isFirstPeriod := !previous.Exists() && len(u.periods) == 0
	if isFirstPeriod {
		return // there is no usage entry, and nothing to put in one
	}
	info, _ := periodInfoOf(previous)
	if previous.Units > 0 || info.stored.hasSteps() {
		u.add(d.periodInfoFor(c, previous).UsagePeriod)
	}
	if d.isFreshCheck() {
		u.key = d.stamp.Key // which deletes it if store_keys was turned off
	}
	d.setUsage(c, u)
}

// closePeriod is openPeriod without a call. It precedes a change of the counter's End to newEnd.
func (d *draft) closePeriod(counter Entry, newEnd int64) {
	if counter.End < newEnd {
		d.mergeUsage(counter)
	}
}

func (d *draft) mergeUsage(e Entry) {
	if merged, ok := d.h.mergedUsage(e); ok {
		d.set(merged.Key, merged.Value)
	}
}

// storeKey keeps the call's key for as long as the open period p.
func (d *draft) storeKey(c *limiter.Charge, p UsagePeriod) {
	u := d.usage(c)
	u.key = d.stamp.Key
	p.Used = 0
	p.stored = storedChronology{}
	u.add(p)
	d.setUsage(c, u)
}

// releaseKey precedes the deletion of a counter. A lifetime period would otherwise keep its key forever.
func (d *draft) releaseKey(counter Entry) {
	if key, found := lifetimeUsageKey(counter); found {
		d.set(key, Value{})
	}
}

// lifetimeUsageKey returns the usage entry that has the key of a lifetime counter, if the key is stored.
func lifetimeUsageKey(counter Entry) (key Key, found bool) {
	info, _ := periodInfoOf(counter.Value)
	found = info.hasKey && counter.End == never
	return usageKey(counter.Key, info.salt), found
}

// endOfCheck returns the end of the period in which the call's check was made. That need not follow from
// c's limit, because the anchor may have changed, or the period may have begun with its first call.
func (d *draft) endOfCheck(c *limiter.Charge) int64 {
	at := d.stamp.CheckedAt
	if d.keepsUsage() {
		for _, p := range d.periods(c) {
			if p.Used > 0 && p.Start <= at && at < p.End {
				return p.End
			}
		}
	}
	return periodEnd(c.Limit, at)
}

// inPeriodOfCheck reports whether c's counter has neither ended its period nor been reset since the
// call's check. It goes by the time of the check, and so is for checks that the owner has not decided.
func (d *draft) inPeriodOfCheck(c *limiter.Charge) bool {
	at := d.stamp.CheckedAt
	resetSince := d.lastReset(c).at > at && d.call.Stamp != nil
	return d.endOfCheck(c) > d.now.Wall && !resetSince
}

// wasErased reports whether a charge was removed from its period by a reset of the key or the policy in
// that period, or by an erasure at any time.
func (d *draft) wasErased(earlier charge, periods []UsagePeriod) bool {
	checkedAt := d.stamp.CheckedAt
	keyWasReset := slices.ContainsFunc(periods, func(p UsagePeriod) bool {
		// A reset does not know the key's billing day, and so can be listed with another end.
		followsCheck := checkedAt < p.resetAt && p.resetAt < earlier.end
		inPeriod := p.End == earlier.end || followsCheck
		return inPeriod && p.resetAt > earlier.resetAt
	})
	g := d.m.generations[d.stamp.Scope.Policy]
	policyWasReset := g != nil && g.resets.Cleared(d.stamp.Scope, earlier.end)
	keyWasErased := checkedAt <= d.erasedAt(d.call.Subject)
	return keyWasReset || policyWasReset || keyWasErased
}
