package usage

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// A list of a billed limit must not pass for complete if periods that it selects have been dropped. They have
// left no trace themselves. But a partition has stored since when it has had usage of the policy, and each
// keep_usage that has applied since. Its owner works out from those which periods can be missing.

// retentionSpan is a time during which a partition had usage of a policy, and one keep_usage.
type retentionSpan struct {
	span
	keep time.Duration
	// hasLimit is set if the policy had the limit that is listed.
	hasLimit bool
}

// retentionSpans returns those of the partition that r.book has just copied, the oldest first.
func (r *reader) retentionSpans(l *listedLimit) (spans []retentionSpan) {
	for d := range r.book.Descriptions.All {
		if d.Since > r.At {
			break
		}
		if len(spans) > 0 {
			spans[len(spans)-1].To = d.Since
		}
		next := retentionSpan{span: span{d.Since, r.At}, keep: d.Keep}
		for described := range d.Limits {
			next.hasLimit = next.hasLimit || described.Counter == l.Counter
		}
		spans = append(spans, next)
	}

	// Release 0.7 deletes the descriptions with the last period, so any of its time may have had usage.
	from, to := r.book.Undescribed.From, r.book.Undescribed.To
	switch {
	case from >= to:
	case len(spans) > 0 && spans[0].From <= to:
		spans[0].From = min(spans[0].From, from)
	default:
		spans = slices.Insert(spans, 0, retentionSpan{span: span{from, to}, keep: r.ConfiguredKeep, hasLimit: true})
	}
	return spans
}

// noteExpired notes the periods of billed limits that have expired in the partition that r has just read.
func (r *reader) noteExpired() {
	for i := range r.Limits {
		if l := &r.Limits[i]; l.Billed {
			r.noteDropped(l, r.lastExpired(l))
		}
	}
	clear(r.survivors)
}

// lastExpired returns the latest end that an expired period of l can have, or 0.
func (r *reader) lastExpired(l *listedLimit) (latest int64) {
	limit := r.book.Limits[l.Tag]
	spans := r.retentionSpans(l)
	for i, opened := range spans {
		if !opened.hasLimit {
			continue
		}

		// A period has the longest keep_usage since it was opened, but one that comes after its expiry is too late.
		lastOpened := opened.To + int64(limit.WindowEnd(limiter.At(opened.To)))
		if l.PeriodsDiffer {
			lastOpened = opened.To + int64(longestPeriod(limit))
		}
		var keep time.Duration
		for _, later := range spans[i:] {
			keep = max(keep, later.keep)
			end := min(expiredBy(limit, l.PeriodsDiffer, keep, later.To), lastOpened)

			// Periods expire in order. If the nodes were down before an upgrade, the last ones are overdue but still there.
			wasRaisedSince := keep == 0 && r.Keep > 0
			if start, found := r.survivors[l.Tag]; found && wasRaisedSince {
				end = min(end, start)
			}
			if end > opened.From {
				latest = max(latest, end)
			}
		}
	}
	return latest
}

// expiredBy returns the latest end of a period of l that is no longer kept at a time.
func expiredBy(l *limiter.Limit, periodsDiffer bool, keep time.Duration, at int64) int64 {
	if periodsDiffer {
		shortest := l.Period - l.Period/15 // February has 28 days
		return at - int64(max(keep, shortest))
	}
	startOf := func(at int64) int64 {
		return ledger.NewUsagePeriod(l, at+int64(l.WindowEnd(limiter.At(at)))).Start
	}
	beforePrevious := startOf(startOf(at) - 1)
	return min(beforePrevious, startOf(max(at-int64(keep), 0)))
}

// noteAccount notes what an account shows of the periods that are missing. l is its limit.
func (r *reader) noteAccount(a *ledger.Account, l *listedLimit) {
	// A restore can bring back an old period without those that followed it.
	if oldest := &a.Periods[0]; !oldest.HasKeepUsage() && !r.book.HasImported {
		if start, found := r.survivors[a.Tag]; !found || oldest.Start < start {
			r.survivors[a.Tag] = oldest.Start
		}
	}
	if l.Billed && r.selectsKey(a) {
		r.noteDropped(l, a.CutUntil)
	}
}

// noteDropped notes that periods of l with the given end or an earlier one may be missing. end may be 0.
func (r *reader) noteDropped(l *listedLimit, end int64) {
	if end == 0 || !r.reachesBackTo(end, l) {
		return
	}
	step := min(r.book.Limits[l.Tag].Period, day) // a date is easier to use than a time
	next := time.Unix(0, end).Truncate(step).Add(step)
	r.completeSince = max(r.completeSince, next.UnixNano())
}
