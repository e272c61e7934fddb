package usage

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// durableLimits returns one named limit for each durable counter that p configures, its own first. A tier
// or an override has another counter if it changes a limit's algorithm or period. forms is the
// policy.LimitSummary.Forms of p.
func durableLimits(p *policy.Policy, forms []limiter.Limit) (all []limiter.Limit) {
	seen := make(map[uint64]bool)
	for _, l := range forms {
		own := p.LimitNamed(l.Name)
		if own == nil || !l.Durable {
			continue
		}
		l.Name = cmp.Or(own.Name, p.Name)
		l.Counter = own.Counter
		if tag := l.Tag(); !seen[tag] {
			seen[tag] = true
			all = append(all, l)
		}
	}
	return all
}

// Retention returns what the policies say about their closed periods.
func Retention(set *policy.Set) ledger.Retention {
	r := ledger.Retention{
		Policies: make(map[uint64]ledger.Description), ByTag: make(map[uint64]time.Duration), Billed: make(map[uint64]bool),
	}
	for _, p := range set.Policies() {
		forms := set.LimitSummary(p.Name).Forms
		keep := policy.KeepUsage(&p, forms)
		var limits []ledger.LimitDescription
		for _, l := range durableLimits(&p, forms) {
			limits = append(limits, descriptionOf(&l))
			promised := max(keep, longestPeriod(&l))
			r.ByTag[l.Tag()] = max(r.ByTag[l.Tag()], promised+ledger.ListingTime(promised))
		}
		if len(limits) > 0 {
			hash := overrideindex.Reset{}.Scope(p.Name).Policy
			r.Policies[hash] = ledger.NewDescription(keep, limits...)
			r.Billed[hash] = slices.ContainsFunc(forms, policy.BillsPeriods)
		}
	}
	return r
}

// longestPeriod allows for a day of 25 hours, and a month of 31 days.
func longestPeriod(l *limiter.Limit) time.Duration { return l.Period + l.Period/24 }

// isBilled reports whether any tier or override of p bills the counter of l, which is one of durableLimits.
func isBilled(p *policy.Policy, forms []limiter.Limit, l *limiter.Limit) bool {
	return slices.ContainsFunc(forms, func(form limiter.Limit) bool {
		own := p.LimitNamed(form.Name)
		if own == nil || !policy.BillsPeriods(form) {
			return false
		}
		form.Name = cmp.Or(own.Name, p.Name)
		form.Counter = own.Counter
		return form.Tag() == l.Tag()
	})
}

// Policies returns what the ledger's merges need of the policies and their resets.
func Policies(set *policy.Set, resets *overrideindex.Index) ledger.Policies {
	names := make(map[uint64]string)
	spillsTo := make(map[uint64]map[uint64]*limiter.Limit)
	for _, p := range set.Policies() {
		hash := overrideindex.Reset{}.Scope(p.Name).Policy
		names[hash] = p.Name
		spillsTo[hash] = nextLimits(durableLimits(&p, set.LimitSummary(p.Name).Forms))
	}
	return func(hash uint64) ledger.Policy {
		name := names[hash]
		return ledger.Policy{Salt: resets.Salt(name), Generation: resets.Scope(name).Generation, SpillsTo: spillsTo[hash]}
	}
}

// nextLimits returns the limit to which each of limits spills, by tag.
func nextLimits(limits []limiter.Limit) map[uint64]*limiter.Limit {
	next := make(map[uint64]*limiter.Limit)
	for _, l := range limits {
		if i := slices.IndexFunc(limits, func(to limiter.Limit) bool { return to.Name == l.SpillTo }); i >= 0 {
			next[l.Tag()] = &limits[i]
		}
	}
	return next
}

func descriptionOf(l *limiter.Limit) ledger.LimitDescription {
	return ledger.LimitDescription{
		Tag: l.Tag(), Name: l.Name, Counter: cmp.Or(l.Counter, l.Name), Unit: l.UnitLabel(),
		Zone: cmp.Or(l.Zone, time.UTC).String(), StartsAt: l.StartsAt,
	}
}

// listedLimit describes a limit to an owner, which need not have the policy.
type listedLimit struct {
	ledger.LimitDescription
	// Encoded is the result of limiter.AppendLimit.
	Encoded []byte
	// Dates is the query's date in the limit's time zone, or zero.
	Dates span
	// Billed is set if the list must report the limit's dropped periods. A node of release 0.7 does not set it,
	// and so gets no answer that it cannot read.
	Billed bool
	// PeriodsDiffer is set if keys can have their own billing days.
	PeriodsDiffer bool
}

const day = 24 * time.Hour

// calendarPeriods has the Period of each limiter.Calendar.
var calendarPeriods = map[limiter.Calendar]time.Duration{
	limiter.Minute: time.Minute, limiter.Hour: time.Hour, limiter.Day: day, limiter.Week: 7 * day,
	limiter.Month: 30 * day, limiter.Quarter: 90 * day, limiter.Year: 365 * day, limiter.Lifetime: 0,
}

// indexOfLimit returns the limit that an account belongs to, or -1. The account has only a hash of the limit's
// name and period, and the period may have changed since, or may be that of a run-time override.
func indexOfLimit(a *ledger.Account, limits []ledger.LimitDescription) int {
	if i := slices.IndexFunc(limits, func(l ledger.LimitDescription) bool { return l.Tag == a.Tag }); i >= 0 {
		return i
	}
	return slices.IndexFunc(limits, func(l ledger.LimitDescription) bool { return hasCounterName(a, l.Counter) })
}

func hasCounterName(a *ledger.Account, name string) bool {
	for _, algorithm := range limiter.Algorithms() {
		if !algorithm.Windowed() { // it cannot be durable
			continue
		}
		l := limiter.Limit{Name: name, Algorithm: algorithm, Period: time.Duration(a.Periods[0].Following), UnitName: a.Currency}
		if a.Currency != "" {
			l.Unit = limiter.Money
		}
		if l.Tag() == a.Tag {
			return true
		}
		for calendar, period := range calendarPeriods {
			l.Calendar = calendar
			l.Period = period
			if l.Tag() == a.Tag {
				return true
			}
		}
	}
	return false
}
