package ledger

import (
	"cmp"

	"github.com/murmurate/murmurate/limiter"
)

// UsagePeriod is what a key has used of one limit in one period. Times are in Unix ns.
type UsagePeriod struct {
	Start, End int64
	Used       int64
	// Count and Anchor are those of the limit at the period's latest check.
	Count, Anchor int64
	// Tier is that of the period's latest check. It is empty if that had none, or if it is not known.
	Tier string
	// Following is the length of the next period, during which this is the previous one.
	Following int64
	// keep is the longest keep_usage of the period's calls.
	keep int64
	// resetAt is when the key was last reset in the period, or 0.
	resetAt int64
	stored  storedChronology
}

// NewUsagePeriod returns the unused period of l that has the given end.
func NewUsagePeriod(l *limiter.Limit, end int64) UsagePeriod {
	p := UsagePeriod{End: end}
	p.applyLimit(l)
	switch {
	case end == never:
	case l.Align == limiter.AlignCalendar:
		// Calendar periods differ in length, and a limit can only tell where one ends. So walk up to this one.
		for start := end - 2*int64(l.Period); start < end; start = periodEnd(l, start) {
			p.Start = start
		}
	default:
		p.Start = end - int64(l.Period)
	}
	return p
}

// periodEnd returns the end of the period that contains the time at, or that a first call then opens.
func periodEnd(l *limiter.Limit, at int64) int64 { return at + int64(l.WindowEnd(limiter.At(at))) }

// Excess returns the usage to bill as overage. It exceeds both Count and the usage that was within the
// count of its own check.
func (p *UsagePeriod) Excess() int64 {
	excess := max(p.Used-p.Count, 0)
	if excess == 0 || !p.stored.hasSteps() {
		return excess
	}
	t := p.readChronology(nil)
	return min(excess, t.totals().uncovered)
}

func (p *UsagePeriod) applyLimit(l *limiter.Limit) {
	if p.End != never && (p.Following == 0 || p.Anchor != int64(l.Anchor)) {
		p.Following = periodEnd(l, p.End) - p.End
	}
	p.Count = l.Count
	p.Anchor = int64(l.Anchor)
}

// HasKeepUsage reports whether any call of the period had a keep_usage.
func (p *UsagePeriod) HasKeepUsage() bool { return p.keep > 0 }

// hasFigures reports whether p has usage or a chronology.
func (p *UsagePeriod) hasFigures() bool { return p.Used > 0 || p.stored.exists() }

// lacksChronology reports whether p has usage whose steps are not known. Release 0.4 stores none, and an old
// period loses its single step.
func (p *UsagePeriod) lacksChronology() bool { return p.Used > 0 && !p.stored.exists() }

// mergedWith combines two records of one period. The one with more usage has seen the later check.
func (p UsagePeriod) mergedWith(other UsagePeriod) UsagePeriod {
	merged := p
	isEmpty := p.Used == 0 && !p.stored.exists()
	if other.Used > p.Used || (isEmpty && other.stored.exists()) {
		merged = other
	}
	merged.keep = max(p.keep, other.keep)
	merged.resetAt = max(p.resetAt, other.resetAt)
	return merged
}

// periodInfo is what a counter's entry says about its period, so that it can be listed without its limit.
// The counters of earlier releases have none.
type periodInfo struct {
	UsagePeriod
	// salt is that of the stamp.
	salt     uint64
	currency string
	// hasKey is set if the counter's usage entry keeps the key for this period.
	hasKey bool
}

// counterFields is the number of fields before the periodInfo: the reported thresholds and the scope.
const counterFields = 3

func periodInfoOf(counter Value) (info periodInfo, found bool) {
	f := fields{counter.Extra}
	f.skip(counterFields)
	info = f.periodInfo(counter)
	if f.rest != "" {
		info.stored = f.storedChronology()
		info.Tier = f.text()
	}
	info.stored.single = cmp.Or(counter.single, info.stored.single)
	found = info.Start < info.End // missing fields are 0, and so give the period no length
	return info, found
}

// periodInfo reads all but the chronology and the tier, which follow them.
func (f *fields) periodInfo(counter Value) (info periodInfo) {
	info.End = counter.End
	info.Used = counter.Units
	info.Start = info.End - unpackDuration(f.next())
	info.Following = unpackDuration(f.next())
	info.keep = unpackDuration(f.next())
	info.Count = int64(f.next())
	info.Anchor = int64(f.next())
	info.salt = f.next()
	info.hasKey = f.next() != 0
	info.currency = f.text()
	return info
}

// withPeriodInfo replaces the periodInfo of a counter that has a scope.
func (v Value) withPeriodInfo(info periodInfo) Value {
	f := fields{v.Extra}
	var buf [96]byte
	b := buf[:0]
	for range counterFields {
		b = appendFields(b, f.next())
	}

	// Skip the old fields. What then remains in f is from a later release.
	f.periodInfo(v)
	f.storedChronology()
	f.text() // the tier

	b = appendFields(b, packDuration(info.End-info.Start), packDuration(info.Following), packDuration(info.keep))
	b = appendFields(b, uint64(info.Count), uint64(info.Anchor), info.salt)
	b = appendFlag(b, info.hasKey)
	b = appendText(b, info.currency)

	v.single = info.stored.single
	hasFurtherFields := info.Tier != "" || f.rest != ""
	if info.stored.hasSteps() || hasFurtherFields {
		b = storedChronology{steps: info.stored.steps}.append(b)
	}
	if hasFurtherFields {
		b = appendText(b, info.Tier)
		b = append(b, f.rest...)
	}
	if v.Extra != string(b) { // the comparison saves an allocation
		v.Extra = string(b)
	}
	return v
}

// MovedTo returns a counter for another scope, in which shift is XORed into its subject.
func (v Value) MovedTo(scope limiter.CounterScope, shift uint64) Value {
	v = v.WithScope(scope)
	info, found := periodInfoOf(v)
	if !found {
		return v
	}
	info.salt ^= shift
	return v.withPeriodInfo(info).storedForm()
}
