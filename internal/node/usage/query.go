package usage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const defaultPageSize = 1000

func inputError(field, format string, args ...any) error {
	return &policy.InputError{Field: field, Detail: fmt.Sprintf(format, args...)}
}

// normalize fills in the defaults of q, and validates what does not depend on the policy.
func normalize(q *policy.UsageQuery) error {
	q.PageSize = cmp.Or(q.PageSize, defaultPageSize)
	hasEndedSince := !q.EndedSince.IsZero()
	if q.Key != "" || hasEndedSince {
		q.Period = cmp.Or(q.Period, policy.AllPeriods)
	}
	q.Period = cmp.Or(q.Period, policy.CurrentPeriod)
	switch {
	case q.Policy == "":
		return inputError("policy", "is required: name the policy whose usage to list")
	case q.PageSize < 0 || q.PageSize > policy.MaxUsagePage:
		return inputError("page_size", "must be 1 to %d, got %d", policy.MaxUsagePage, q.PageSize)
	case q.Sort != "" && q.Sort != policy.SortByUsed && q.Sort != policy.SortByPercent:
		return inputError("sort", "must be used or percent, got %.40q", q.Sort)
	case q.Sort != "" && q.Cursor != "":
		return inputError("cursor", "a sorted list has only one page: remove sort or cursor")
	case hasEndedSince && q.Period != policy.AllPeriods:
		return inputError("ended_since", "selects among all periods: leave the period out, or set it to all")
	case hasEndedSince && !isListable(q.EndedSince):
		return inputError("ended_since", "must be in the years 1970 to 2100, got %d", q.EndedSince.Year())
	}
	q.EndedSince = q.EndedSince.UTC()
	_, err := parseDates(q.Period, time.UTC)
	return err
}

func isListable(t time.Time) bool {
	return 1970 <= t.Year() && t.Year() <= 2100
}

// newSelection returns the selection for a normalized query, whose list began at the given time.
func (s *Service) newSelection(ctx context.Context, set *policy.Set, q *policy.UsageQuery, began int64) (*selection, error) {
	p, err := set.Policy(q.Policy)
	if err != nil {
		return nil, err
	}
	forms := set.LimitSummary(p.Name).Forms
	limits := durableLimits(p, forms)
	if err := s.checkLimitName(ctx, q, limits); err != nil {
		return nil, err
	}
	keep := policy.KeepUsage(p, forms)
	selected := &selection{
		Salt: s.node.Overrides.Salt(p.Name), Scope: s.node.Overrides.Scope(p.Name), Keep: keep, StoreKeys: p.StoreKeys,
		At: began, Period: q.Period, LimitName: q.LimitName, Sort: q.Sort, OnlyExcess: q.OnlyExcess, EndedSince: q.EndedSince,
		Resets: s.node.Overrides.RecentResets(p.Name), ConfiguredKeep: p.KeepUsage,
	}
	age := time.Duration(s.node.Clock.Now().Wall - began)
	checked := make(map[string]bool)
	for _, l := range limits {
		dates, err := parseDates(q.Period, cmp.Or(l.Zone, time.UTC))
		if err != nil {
			return nil, err
		}
		isListed := q.LimitName == "" || q.LimitName == l.Name
		listed := describe(l, dates)
		listed.Billed = isListed && isBilled(p, forms, &l)
		listed.PeriodsDiffer = periodsDiffer(p, &l)
		selected.Limits = append(selected.Limits, listed)

		// One override with a short period must not refuse the lists of all other keys.
		if !isListed || checked[l.Name] || l.Calendar == limiter.Lifetime {
			continue
		}
		checked[l.Name] = true
		if age > ledger.ListingTime(max(l.Period, keep)) {
			return nil, inputError("cursor", "has expired, because periods of limit %q may have been deleted since: start again without it", l.Name)
		}
		if dates != (span{}) && !s.keeps(ctx, p, &l, keep, dates, began) {
			return nil, inputError("period", "limit %q does not keep usage as far back as %s: choose a later period or another limit; keep_usage sets how long it is kept", l.Name, q.Period)
		}
	}
	if q.Key != "" {
		selected.Fingerprints, err = s.fingerprints(set, &policy.Target{Policy: p.Name, Key: q.Key, AddressBits: q.AddressBits})
	}
	return selected, err
}

// checkLimitName returns an error unless the policy has or had a durable limit that q selects.
func (s *Service) checkLimitName(ctx context.Context, q *policy.UsageQuery, limits []limiter.Limit) error {
	var names []string
	for _, l := range limits {
		names = appendOnce(names, l.Name)
	}
	isSelected := func(name string) bool { return q.LimitName == "" || q.LimitName == name }
	if slices.ContainsFunc(names, isSelected) {
		return nil
	}
	stored := s.askStored(ctx, storedRequest{Policy: s.node.Overrides.Scope(q.Policy).Policy})
	for _, name := range stored.Names {
		names = appendOnce(names, name)
	}
	switch {
	case len(names) == 0:
		return inputError("policy", "%q has no durable limit, so it keeps no usage: give it a quota, and its nodes a data directory", q.Policy)
	case !slices.ContainsFunc(names, isSelected):
		return inputError("name", "must be a durable limit of policy %q (%s), got %.70q", q.Policy, strings.Join(names, ", "), q.LimitName)
	}
	return nil
}

func describe(l limiter.Limit, dates span) listedLimit {
	// Only a lone node can have a time zone that cannot be encoded. UTC is near enough to find a period's start.
	encoded, err := limiter.AppendLimit(nil, &l)
	if err != nil {
		l.Zone = nil
		encoded, _ = limiter.AppendLimit(nil, &l)
	}
	return listedLimit{LimitDescription: descriptionOf(&l), Encoded: encoded, Dates: dates}
}

// parseDates returns the time that a period's date stands for. That is zero for a period with a name.
func parseDates(period string, zone *time.Location) (span, error) {
	if period == policy.CurrentPeriod || period == policy.PreviousPeriod || period == policy.AllPeriods {
		return span{}, nil
	}
	var from, to time.Time
	if month, err := time.Parse("2006-01", period); err == nil {
		from = startOfDay(month, zone)
		to = startOfDay(month.AddDate(0, 1, 0), zone)
	} else if date, err := time.Parse(time.DateOnly, period); err == nil {
		from = startOfDay(date, zone)
		to = startOfDay(date.AddDate(0, 0, 1), zone)
	} else if instant, err := time.Parse(time.RFC3339, period); err == nil {
		from = instant
		to = instant.Add(time.Nanosecond)
	} else {
		return span{}, inputError("period", "must be current, previous, all, a month such as 2026-11, a day such as 2026-11-15, or a time such as 2026-11-15T09:00:00Z, got %.40q", period)
	}
	if !isListable(from) {
		return span{}, inputError("period", "must be in the years 1970 to 2100, got %.40q", period)
	}
	return span{from.UnixNano(), to.UnixNano()}, nil
}

// startOfDay returns when a date begins in a zone.
func startOfDay(date time.Time, zone *time.Location) time.Time {
	start := time.Date(date.Year(), date.Month(), date.Day(), 0, 0, 0, 0, zone)
	if start.Day() != date.Day() { // the clocks skip this midnight
		_, start = start.ZoneBounds()
	}
	return start
}

// keeps is isKept, but also considers a longer keep_usage that the policy has had since the dates.
func (s *Service) keeps(ctx context.Context, p *policy.Policy, l *limiter.Limit, keep time.Duration, dates span, at int64) bool {
	if isKept(p, l, keep, dates, at) {
		return true
	}

	// The setting must have applied to the last of the selected periods too, or the list would lack that one.
	last := ledger.NewUsagePeriod(l, dates.To-1+int64(l.WindowEnd(limiter.At(dates.To-1))))
	if periodsDiffer(p, l) {
		last.Start = dates.To - 1
	}
	earlier := s.askStored(ctx, storedRequest{Policy: s.node.Overrides.Scope(p.Name).Policy, Since: last.Start}).Keep
	return isKept(p, l, earlier, dates, at)
}

// periodsDiffer reports whether the periods of l can begin at different times for different keys.
func periodsDiffer(p *policy.Policy, l *limiter.Limit) bool {
	return len(p.Anchors) > 0 || l.Align == limiter.AlignFirst
}

// isKept reports whether every period of l that the dates select is still kept at a time.
func isKept(p *policy.Policy, l *limiter.Limit, keep time.Duration, dates span, at int64) bool {
	earliest := ledger.NewUsagePeriod(l, dates.From+int64(l.WindowEnd(limiter.At(dates.From))))
	if !dates.selects(earliest) {
		earliest = ledger.NewUsagePeriod(l, earliest.End+earliest.Following)
	}
	if periodsDiffer(p, l) {
		earliest.End = min(earliest.End, dates.To)
	}
	age := time.Duration(at - earliest.End)
	return age < earliest.Promised(keep) && age/l.Period < ledger.MaxUsagePeriods
}
