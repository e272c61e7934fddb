package policy

import (
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// maxKeepUsage is far below the time at which a period's end plus KeepUsage would overflow.
	maxKeepUsage = 100 * 366 * day
	// maxKeptPeriods is the most closed periods that nodes keep for one key and limit.
	maxKeptPeriods = 1000
)

// validateUsageSettings validates StoreKeys, Protect and KeepUsage.
func (p *Policy) validateUsageSettings(report reportFunc) {
	const needsDurable = "needs a durable limit, because only their usage is listed: add a quota or a fixed_window with durable: true, or remove it"
	if p.StoreKeys && len(p.durableLimits()) == 0 {
		report("store_keys", needsDurable)
	}
	if p.Protect && len(p.durableLimits()) == 0 {
		report("protect", "needs a durable limit, because it guards only durable counts: add a quota or a fixed_window with durable: true, or remove it")
	}
	switch {
	case p.KeepUsage < 0:
		report("keep_usage", "must not be negative: write a duration such as 400d")
	case p.KeepUsage > maxKeepUsage:
		report("keep_usage", "must be at most 100 years")
	case p.KeepUsage > 0 && len(p.durableLimits()) == 0:
		report("keep_usage", needsDurable)
	case p.KeepUsage > 0 && p.KeepUsage < time.Hour && !slices.ContainsFunc(p.durableLimits(), p.keepsAPeriodOf):
		// This is 12m, meant as months. It would replace a default of 400 days.
		report("keep_usage", "is %v, which is less than one period: m means minutes, so write a time such as 12 months or 400d", p.KeepUsage)
	}
}

func (p *Policy) keepsAPeriodOf(l *limiter.Limit) bool { return p.KeepUsage >= l.Period }

// durableLimits returns the durable limits of p, its tiers and its overrides.
func (p *Policy) durableLimits() []*limiter.Limit {
	return p.limitsWhere(func(l limiter.Limit) bool { return l.Durable })
}

// keepUsageWarnings warns if KeepUsage asks for more periods than are kept, or has no effect.
func (p *Policy) keepUsageWarnings() []Warning {
	if p.KeepUsage == 0 {
		return nil
	}
	periodic := slices.DeleteFunc(p.durableLimits(), func(l *limiter.Limit) bool { return l.Calendar == limiter.Lifetime })
	if len(periodic) == 0 {
		return []Warning{{"keep_usage", "has no effect, because the period of a lifetime quota never ends: remove it"}}
	}
	shortest := periodic[0]
	for _, l := range periodic {
		if l.Period < shortest.Period {
			shortest = l
		}
	}
	switch periods := int64(p.KeepUsage / max(shortest.Period, time.Nanosecond)); {
	case periods > maxKeptPeriods:
		return []Warning{{"keep_usage", fmt.Sprintf(
			"covers %d periods of limit %q, but only a key's last %d are kept: shorten it, or give the limit a longer period",
			periods, p.limitName(shortest), maxKeptPeriods)}}
	case periods == 0 && !slices.ContainsFunc(periodic, (*limiter.Limit).Billed): // for a billed limit, it shortens the default
		return []Warning{{"keep_usage", fmt.Sprintf(
			"is %v, which is less than one period, and the previous period is always kept: write a longer time such as 400d or 12 months, or remove it",
			p.KeepUsage)}}
	}
	return nil
}
