package usage

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var listedAt = time.Date(2026, 12, 10, 12, 0, 0, 0, time.UTC)

func calendarLimit(t *testing.T, calendar limiter.Calendar, anchor int, zone string) *limiter.Limit {
	location, err := time.LoadLocation(zone)
	testkit.Must(t, err)
	return &limiter.Limit{
		Algorithm: limiter.Quota, Align: limiter.AlignCalendar, Calendar: calendar, Period: calendarPeriods[calendar], Anchor: anchor, Zone: location,
	}
}

func TestPeriodsFollowTheBillingDay(t *testing.T) {
	for _, c := range []struct {
		calendar           limiter.Calendar
		anchor             int
		zone, period, want string
	}{
		{limiter.Month, 1, "UTC", "current", "12-01"},
		{limiter.Month, 1, "UTC", "previous", "11-01"},
		{limiter.Month, 15, "UTC", "previous", "10-15"},
		{limiter.Month, 15, "UTC", "all", "10-15 11-15"},
		{limiter.Month, 15, "UTC", "2026-11", "11-15"},
		{limiter.Month, 15, "UTC", "2026-11-14", "10-15"},
		{limiter.Month, 15, "UTC", "2026-11-15", "11-15"},
		{limiter.Month, 31, "UTC", "2026-02", "02-28"},
		{limiter.Month, 1, "Asia/Tokyo", "2026-11", "11-01"},
		{limiter.Month, 1, "Asia/Tokyo", "2026-10-31T15:00:00Z", "11-01"},
		{limiter.Month, limiter.CycleStart{Month: time.May, Day: 1}.Anchor(), "America/New_York", "2026-11", "10-31"}, // 1 November in UTC
		{limiter.Week, 1, "UTC", "2026-10", "10-05 10-12 10-19 10-26"},
		{limiter.Quarter, 1, "UTC", "2026-08", "07-01"},
		{limiter.Day, 0, "America/Santiago", "2026-09-06", "09-06"}, // which has no midnight
		{limiter.Day, 0, "America/Santiago", "2026-09-05", "09-05"},
		{limiter.Month, 1, "UTC", "2030-01", ""},
	} {
		l := calendarLimit(t, c.calendar, c.anchor, c.zone)
		var all []ledger.UsagePeriod
		for end := listedAt.AddDate(-1, 0, 0).UnixNano(); end <= listedAt.UnixNano(); {
			end += int64(l.WindowEnd(limiter.At(end)))
			all = append(all, ledger.NewUsagePeriod(l, end))
		}
		dates, err := parseDates(c.period, l.Zone)
		testkit.Must(t, err)
		zones := &zoneDates{period: c.period, byName: make(map[string]zoneDate)}
		var starts []string
		for _, p := range (&selection{Period: c.period, At: listedAt.UnixNano()}).periods(all, &limitHistory{current: listedLimit{Dates: dates}}, zones) {
			starts = append(starts, time.Unix(0, p.Start).In(l.Zone).Format("01-02"))
		}
		if strings.Join(starts, " ") != c.want {
			t.Errorf("%+v selects the periods from %v", c, starts)
		}
	}
}

func TestDatesThatMayBeDeletedAreRefused(t *testing.T) {
	anchored := policy.Policy{Anchors: make([]policy.AnchorFrom, 1)}
	for i, c := range []struct {
		policy policy.Policy
		period string
		want   bool
	}{
		{policy.Policy{}, "2026-11", true},
		{policy.Policy{}, "2026-11-02", true},
		{policy.Policy{}, "2026-10-31", false},
		{policy.Policy{KeepUsage: 400 * day}, "2025-11", true},
		{anchored, "2026-11", true},
		{anchored, "2026-11-02", false}, // a period that ended on the 3rd is gone
	} {
		dates, err := parseDates(c.period, time.UTC)
		if got := isKept(&c.policy, calendarLimit(t, limiter.Month, 1, "UTC"), c.policy.KeepUsage, dates, listedAt.UnixNano()); got != c.want || err != nil {
			t.Errorf("case %d: %s is kept: %v (%v)", i, c.period, got, err)
		}
	}
}
