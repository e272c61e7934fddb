package ledger

import (
	"github.com/murmurate/murmurate/limiter"
)

// A period has the tier of its latest check. That only labels its row of usage, and decides nothing.

// noteTier gives r the tier of the call's check, unless a later check has counted in r.
func (d *draft) noteTier(r *row) {
	// A check without a cost leaves no trace in an unused period, so its settlement can be the first to bring the tier.
	standsForCheck := d.call.Op.Properties().Charges || d.call.Op == limiter.Settle
	at := d.checkTime()
	isLatest := at > r.earlierCheck || (at == r.earlierCheck && r.Tier == "")
	bringsTierLate := standsForCheck && isLatest && d.stamp.Tier != ""
	if !d.isFreshCheck() && !bringsTierLate {
		return
	}
	r.Tier = d.stamp.Tier
	if r.Tier == limiter.NoTier {
		r.Tier = ""
	}
}

// appendTiers appends the runs of periods that have the same tier. A run has the ends of its first and last
// period and not their indexes, because release 0.7 adds and deletes periods, and copies the runs unread.
func appendTiers(b []byte, periods []UsagePeriod) []byte {
	var runs []byte
	var count uint64
	for len(periods) > 0 {
		first := periods[0]
		n := 1
		for n < len(periods) && periods[n].Tier == first.Tier {
			n++
		}
		if first.Tier != "" {
			runs = appendFields(runs, packDuration(first.End), packDuration(periods[n-1].End-first.End))
			runs = appendText(runs, first.Tier)
			count++
		}
		periods = periods[n:]
	}
	return append(appendFields(b, count), runs...)
}

// tiers is the inverse of appendTiers.
func (f *fields) tiers(periods []UsagePeriod) {
	for range min(f.next(), maxListedPeriods) {
		first := unpackDuration(f.next())
		last := first + unpackDuration(f.next())
		tier := f.text()
		for len(periods) > 0 && periods[0].End <= last {
			if periods[0].End >= first {
				periods[0].Tier = tier
			}
			periods = periods[1:]
		}
	}
}
