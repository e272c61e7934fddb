package limiter

import (
	"math"
	"time"
	_ "time/tzdata" // for machines without a time zone database
)

// maxOffset bounds how far a zone's clock is from UTC: RFC 8536 section 3.2
// keeps offsets above -25 h and below 26 h.
const maxOffset = int64(26 * time.Hour)

// calendarWindow returns l's calendar window [start, end) that contains wall, in Unix ns.
//
// Every instant is in exactly one window, even if the zone skips or repeats a midnight, or
// skips a whole day.
func (l *Limit) calendarWindow(wall int64) (start, end int64) {
	zone := l.Zone
	if zone == nil {
		zone = time.UTC
	}
	switch l.Calendar {
	case Minute:
		return clockWindow(wall, int64(time.Minute), zone)
	case Hour:
		return clockWindow(wall, int64(time.Hour), zone)
	case Lifetime:
		return minClock, LifetimeEnd
	default:
		if begins, ok := CycleOf(l.Anchor); ok {
			return dateWindow(wall, l.Calendar, begins, time.UTC)
		}
		begins := CycleStart{Month: time.January, Day: l.Anchor, Time: l.timeOfDay()}
		return dateWindow(wall, l.Calendar, begins, zone)
	}
}

// dateWindow returns the day, week, month, quarter or year that contains wall. It reads begins in zone.
func dateWindow(wall int64, c Calendar, begins CycleStart, zone *time.Location) (start, end int64) {
	// Finding the date of a day that starts at 06:00 is like finding it on a clock that is six
	// hours slow. So subtract the shift first, and add it to the bounds again.
	shift := int64(begins.Time)
	local := latestLocalTime(wall, zone) - shift
	from, to := dateBounds(local, c, begins)
	return firstInstantAt(from+shift, zone), firstInstantAt(to+shift, zone)
}

// timeOfDay returns l.StartsAt, clamped to less than a day.
func (l *Limit) timeOfDay() time.Duration { return min(max(l.StartsAt, 0), 24*time.Hour-1) }

// clockWindow returns the local minute or hour that contains wall. A change of the zone's
// offset ends a window: a repeated hour is two windows, and a half-hour shift leaves a
// half-hour window.
func clockWindow(wall, length int64, zone *time.Location) (start, end int64) {
	s := zoneSpanAt(wall, zone)
	start = epochStart(wall+s.offset, length) - s.offset
	end = start + length

	// Shorten the window at each side where the offset changes. The edge of a span need not be such
	// a place, because adjacent spans may have the same offset.
	for start < s.start {
		before := zoneSpanAt(s.start-1, zone)
		if before.offset != s.offset {
			start = s.start
			break
		}
		s.start = before.start
	}
	for end > s.end {
		after := zoneSpanAt(s.end, zone)
		if after.offset != s.offset {
			end = s.end
			break
		}
		s.end = after.end
	}
	return start, end
}

// zoneSpan is an interval [start, end), in Unix ns, in which a zone has a constant offset,
// in ns east of UTC.
type zoneSpan struct{ offset, start, end int64 }

// zoneSpanAt returns a span that contains wall. Adjacent spans may have the same offset.
func zoneSpanAt(wall int64, zone *time.Location) zoneSpan {
	if zone == time.UTC {
		return zoneSpan{start: math.MinInt64, end: math.MaxInt64}
	}

	t := time.Unix(0, wall).In(zone)
	_, seconds := t.Zone()
	s := zoneSpan{offset: int64(seconds) * int64(time.Second), start: math.MinInt64, end: math.MaxInt64}

	// A bound beyond the clock's range counts as no bound, because UnixNano could overflow.
	start, end := t.ZoneBounds()
	if !start.IsZero() && start.Unix() > minClock/int64(time.Second) {
		s.start = start.UnixNano()
	}
	if !end.IsZero() && end.Unix() < maxClock/int64(time.Second) {
		s.end = end.UnixNano()
	}

	if s.end <= wall {
		// For a zone defined by a rule, ZoneBounds ends the year's last span after 365
		// days, even on the last day of a leap year.
		s.end = epochStart(wall, int64(24*time.Hour)) + int64(24*time.Hour)
	}
	s.start = min(s.start, wall)
	return s
}

// The functions below represent a local time as the Unix ns of the same date and time in UTC.

// latestLocalTime returns the latest local time that the zone has reached by wall. When
// clocks go back, the result stands still until they catch up, so the date never decreases.
func latestLocalTime(wall int64, zone *time.Location) int64 {
	s := zoneSpanAt(wall, zone)
	latest := wall + s.offset

	// An earlier span may have ended at a later local time. Two offsets differ by less than
	// 2*maxOffset, so older spans cannot have.
	for s.start > wall-2*maxOffset {
		end := s.start
		s = zoneSpanAt(end-1, zone)
		latest = max(latest, end-1+s.offset)
	}
	return latest
}

// firstInstantAt returns the first instant at which the zone's time is local or later.
func firstInstantAt(local int64, zone *time.Location) int64 {
	at := local - maxOffset // no clock is this far ahead
	for {
		s := zoneSpanAt(at, zone)

		// If the zone skips local, this span begins after it, and at stays at the span's start.
		at = max(at, local-s.offset)
		if at < s.end {
			return at
		}
		at = s.end
	}
}

// dateBounds returns the start and end, as local times, of the day, week, month, quarter or year
// that contains local.
func dateBounds(local int64, c Calendar, begins CycleStart) (from, to int64) {
	date := time.Unix(0, local).UTC()
	year, month, day := date.Date()

	switch c {
	case Week:
		firstWeekday := min(max(begins.Day, 1), 7) // Sunday is 7 here and 0 in package time, which is equal modulo 7
		daysIntoWeek := (int(date.Weekday()) + 7 - firstWeekday) % 7
		first := day - daysIntoWeek
		return midnight(year, month, first), midnight(year, month, first+7)
	case Month:
		return monthBounds(date, 1, begins)
	case Quarter:
		return monthBounds(date, 3, begins)
	case Year:
		return monthBounds(date, 12, begins)
	default:
		return midnight(year, month, day), midnight(year, month, day+1)
	}
}

// monthBounds is dateBounds for a window whose length is a number of months that divides a year.
func monthBounds(date time.Time, length time.Month, begins CycleStart) (from, to int64) {
	year, month, day := date.Date()
	monthsIntoWindow := (month + 12 - begins.Month) % length
	first := month - monthsIntoWindow
	if month == first && day < anchorDay(year, first, begins.Day) {
		first -= length
	}
	next := first + length
	return midnight(year, first, anchorDay(year, first, begins.Day)),
		midnight(year, next, anchorDay(year, next, begins.Day))
}

// midnight returns the start of a date, which it normalizes as time.Date does.
func midnight(year int, month time.Month, day int) int64 {
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC).UnixNano()
}

// anchorDay returns the day on which a monthly window starts: anchor, or the last day of a
// shorter month. month may lie in the previous or the next year.
func anchorDay(year int, month time.Month, anchor int) int {
	// Day 0 of a month is the last day of the month before.
	lastDay := time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC).Day()
	return min(max(anchor, 1), lastDay)
}
