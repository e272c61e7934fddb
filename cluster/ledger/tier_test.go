package ledger

import (
	"slices"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func TestUsageEntryKeepsTheTiersOfItsPeriods(t *testing.T) {
	t.Parallel()
	u := usageEntry{policy: 9, later: "of a later release"}
	for i, tier := range []string{"", "free", "free", "pro", "", "pro"} {
		u.add(UsagePeriod{Start: int64(i) * day, End: int64(i+1) * day, Used: 1, Tier: tier})
	}
	u.add(UsagePeriod{End: never, Used: 1, Tier: "pro"})
	if got := usageOf(u.value(), nil); !slices.Equal(got.periods, u.periods) || got.later != u.later {
		t.Errorf("got %+v, want %+v", got, u)
	}

	// Release 0.7 has deleted the oldest periods, and added one.
	tiers := fields{string(appendTiers(nil, u.periods[:4]))}
	periods := []UsagePeriod{{End: 3 * day}, {End: 4 * day}, {End: 5 * day}}
	tiers.tiers(periods)
	if got := []string{periods[0].Tier, periods[1].Tier, periods[2].Tier}; !slices.Equal(got, []string{"free", "pro", ""}) {
		t.Errorf("the tiers are %q", got)
	}
}

func TestCountersOfATierShareTheirExtra(t *testing.T) {
	t.Parallel()
	key := (&limiter.Charge{Limit: &deskQuota, Tag: deskQuota.Tag()}).ID(limiter.Subject{Lo: 1})
	var extras []string
	for _, until := range []int64{1000, 2000} {
		info := periodInfo{UsagePeriod: UsagePeriod{End: day, Used: 1, Tier: "pro", stored: storedChronology{single: packStep(&step{until: until})}}}
		counter := Value{End: day, Units: 1}.WithScope(listedScope).withPeriodInfo(info)
		extras = append(extras, counter.Extra)

		stored := counter.storedForm()
		if got, _ := periodInfoOf(stored); got != info || (Entry{key, stored}).memoryForm().Value != counter {
			t.Errorf("%+v is stored as %+v", counter, stored)
		}
	}
	if extras[0] != extras[1] {
		t.Errorf("the time of a check is in %q", extras)
	}
}
