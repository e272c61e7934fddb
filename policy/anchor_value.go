package policy

import (
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Unix timestamps are accepted from 1973 to 2286. In that range, seconds and milliseconds cannot
// be mistaken for each other, for a day, or for a date such as 20250315.
const (
	minUnixSeconds = 1e8
	maxUnixSeconds = 1e10
)

// maxAnchorBytes exceeds the length of every date and timestamp.
const maxAnchorBytes = 64

// dateLayouts are the accepted forms of ISO 8601. Seconds may have a fraction.
var dateLayouts = []string{
	time.RFC3339, time.DateOnly,
	"2006-01-02T15:04:05", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07",
	"2006-01-02T15:04", "2006-01-02T15:04Z07:00",
	"20060102", "20060102T150405Z0700",
}

// parseAnchorValue returns the anchor of a calendar month or week for a value that a request
// supplies, or 0 if the value is invalid. See [AnchorFrom.From].
func parseAnchorValue(written string, calendar limiter.Calendar, zone *time.Location) int {
	lastDay := 31.0
	if calendar == limiter.Week {
		if weekday := parseWeekday(written); weekday != 0 {
			return weekday
		}
		lastDay = 7
	}

	number, _ := strconv.ParseFloat(written, 64) // JSON encoders may write 15.0
	if number >= 1 && number <= lastDay && number == float64(int(number)) {
		return int(number)
	}
	if date, ok := parseTime(written, number, zone); ok {
		return anchorOn(date, calendar)
	}
	return 0
}

// parseCycleValue is parseAnchorValue for the start of a billing cycle. See [AnchorFrom.Cycle].
func parseCycleValue(written string, calendar limiter.Calendar) int {
	number, _ := strconv.ParseFloat(written, 64) // JSON encoders may write 1.7419968e+09
	at, ok := parseTime(written, number, time.UTC)
	if !ok {
		return 0
	}
	midnight := at.Truncate(24 * time.Hour)
	return limiter.CycleStart{Month: at.Month(), Day: anchorOn(at, calendar), Time: at.Sub(midnight)}.Anchor()
}

// parseTime parses a Unix timestamp or a date. number is the value of written, or 0 if that is not a number.
func parseTime(written string, number float64, zone *time.Location) (time.Time, bool) {
	switch {
	case number >= minUnixSeconds && number < maxUnixSeconds:
		return time.Unix(int64(number), 0).In(zone), true
	case number >= minUnixSeconds*1000 && number < maxUnixSeconds*1000:
		return time.UnixMilli(int64(number)).In(zone), true
	}
	return parseDate(written, zone)
}

// parseDate parses one of dateLayouts. It converts a time with an offset to zone, and leaves any
// other on the day that is written, even if the clocks of zone skip that day's midnight.
func parseDate(written string, zone *time.Location) (time.Time, bool) {
	// Python and SQL databases write a space in place of the T.
	written = strings.Replace(strings.ToUpper(written), " ", "T", 1)
	for _, layout := range dateLayouts {
		date, err := time.Parse(layout, written)
		if err != nil {
			continue
		}
		if strings.Contains(layout, "Z") {
			date = date.In(zone)
		}
		return date, true
	}
	return time.Time{}, false
}

// anchorOn returns the anchor with which a calendar month or week starts on date. A quarter takes
// only the day of the month.
func anchorOn(date time.Time, calendar limiter.Calendar) int {
	switch {
	case calendar != limiter.Week:
		return date.Day()
	case date.Weekday() == time.Sunday:
		return 7
	}
	return int(date.Weekday())
}
