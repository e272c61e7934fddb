package replay

import (
	"fmt"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// This file describes limits in the reports of explain and replay.

// DescribeLimit returns a line such as "10 tokens/s, token_bucket, burst 50" for a limit that has a
// period. whole formats a number that is not money. If requests is set, it names that unit too.
func DescribeLimit(l *limiter.Limit, whole func(int64) string, requests bool) string {
	number := whole
	spec := policy.SpecOf(l)
	if l.Unit == limiter.Money {
		number = func(n int64) string { return policy.Amount(n).String() }
		spec.Unit = strings.ToUpper(spec.Unit)
	}
	if spec.Unit == "" && requests {
		spec.Unit = l.Unit.String()
	}
	parts := []string{strings.TrimSpace(number(l.Count)+" "+spec.Unit) + "/" + period(l), spec.Algorithm}
	if l.Burst > 0 {
		parts = append(parts, "burst "+number(l.Burst))
	}
	if start := start(l, spec.StartsAt); start != "" {
		parts = append(parts, "starts"+start)
	}
	if l.Zone != nil && l.Zone != time.UTC && !limiter.IsCycle(l.Anchor) {
		parts = append(parts, l.Zone.String())
	}
	if l.Soft {
		parts = append(parts, "soft")
	}
	if l.SpillTo != "" {
		parts = append(parts, "spills to "+l.SpillTo)
	}
	if spec.NotifyAt != nil {
		parts = append(parts, "notifies at "+strings.Join(*spec.NotifyAt, " "))
	}
	return strings.Join(parts, ", ")
}

// start returns a phrase such as " on day 15 at 09:00", or "" for the default start.
func start(l *limiter.Limit, timeOfDay string) (text string) {
	if begins, ok := limiter.CycleOf(l.Anchor); ok {
		return cycleDay(l.Calendar, begins) + " at " + begins.Clock() + " UTC"
	}
	switch {
	case l.Anchor <= 1:
	case l.Calendar == limiter.Week:
		text = " on " + time.Weekday(l.Anchor%7).String()
	default:
		text = fmt.Sprintf(" on day %d", l.Anchor)
	}
	if timeOfDay != "" {
		text += " at " + timeOfDay
	}
	return text
}

// cycleDay returns a phrase such as " on March 15" for a billing cycle, or "" for a daily one.
func cycleDay(c limiter.Calendar, begins limiter.CycleStart) string {
	switch c {
	case limiter.Day:
		return ""
	case limiter.Week:
		return " on " + time.Weekday(begins.Day%7).String()
	case limiter.Month:
		return fmt.Sprintf(" on day %d", begins.Day)
	default:
		return fmt.Sprintf(" on %s %d", begins.Month, begins.Day)
	}
}

var calendarNames = map[limiter.Calendar]string{
	limiter.Minute: "minute", limiter.Hour: "hour", limiter.Day: "day", limiter.Week: "week",
	limiter.Month: "month", limiter.Quarter: "quarter", limiter.Year: "year", limiter.Lifetime: "lifetime",
}

func period(l *limiter.Limit) string {
	if l.Calendar != 0 {
		return calendarNames[l.Calendar]
	}
	text := FormatDuration(l.Period)
	if text == "1s" || text == "1min" || text == "1h" { // "1d" stays: it is not the calendar's day
		return text[1:]
	}
	return text
}

// FormatDuration formats d in the largest unit that divides it, as a configuration would have it.
func FormatDuration(d time.Duration) string {
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"min", time.Minute}, {"s", time.Second}} {
		if d%unit.length == 0 {
			return fmt.Sprintf("%d%s", d/unit.length, unit.name)
		}
	}
	return d.String()
}
