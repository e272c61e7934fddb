package limitertest_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/limitertest"
)

// The limiter's calendar windows agree with CalendarEnd's search, around offset changes and on the
// edge days of leap years.
func TestCalendarAgainstSearch(t *testing.T) {
	t.Parallel()
	zones := []string{
		"UTC", "Europe/Berlin", "America/Sao_Paulo", "America/St_Johns", "Australia/Lord_Howe",
		"Pacific/Apia", "Africa/Monrovia", "Asia/Gaza", "Pacific/Kwajalein", "Africa/Casablanca",
	}
	for _, name := range testkit.Pick(t, zones[:3], zones) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			zone, err := time.LoadLocation(name)
			testkit.Must(t, err)
			for i, at := range sampleTimes(zone) {
				for _, l := range []*limiter.Limit{
					{Calendar: limiter.Minute}, {Calendar: limiter.Hour}, {Calendar: limiter.Day},
					{Calendar: limiter.Week}, {Calendar: limiter.Month, Anchor: 30}, {Calendar: limiter.Year},
					{Calendar: limiter.Quarter, Anchor: 31},
					{Calendar: limiter.Day, StartsAt: time.Duration(i%8) * 30 * time.Minute},
					{Calendar: limiter.Week, Anchor: 1 + i%7, StartsAt: 150 * time.Minute},
				} {
					l.Algorithm = limiter.FixedWindow
					l.Period = time.Hour
					l.Align = limiter.AlignCalendar
					l.Zone = zone
					got := at + int64(l.WindowEnd(limiter.At(at)))
					if want := limitertest.CalendarEnd(l, at); got != want {
						t.Errorf("%+v at %v: got %v, want %v", l,
							time.Unix(0, at).In(zone), time.Unix(0, got).In(zone), time.Unix(0, want).In(zone))
					}
				}
			}
		})
	}
}

// sampleTimes returns leap-year edge cases, and times around a sample of the zone's offset changes.
func sampleTimes(zone *time.Location) []int64 {
	at := []int64{
		time.Date(2024, 2, 29, 12, 0, 0, 0, zone).UnixNano(),
		time.Date(2024, 12, 31, 12, 0, 0, 0, zone).UnixNano(),
		time.Date(2025, 1, 1, 0, 0, 0, 0, zone).UnixNano(),
		time.Date(2028, 12, 31, 23, 59, 59, 999, zone).UnixNano(),
	}
	change := time.Date(1970, 1, 1, 0, 0, 0, 0, zone)
	for i := 0; change.Year() < 2031; i++ {
		_, next := change.ZoneBounds()
		if next.IsZero() {
			break
		}
		if !next.After(change) { // ZoneBounds does this on the last day of a leap year
			next = change.AddDate(0, 0, 1)
		}
		change = next
		if i%3 != 0 && change.Year() != 2011 {
			continue
		}
		for _, off := range []time.Duration{-time.Hour - 1, -1, 0, 31 * time.Minute, 20 * time.Hour} {
			at = append(at, change.Add(off).UnixNano())
		}
	}
	return at
}
