package limitertest

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// maxClockShift exceeds the largest step by which any time zone's clock was ever set back.
const maxClockShift = 26 * time.Hour

// CalendarEnd returns the end, in Unix ns, of the calendar window of l that contains wall. It
// searches by reading the local time, second by second where necessary, instead of using the zone's
// transitions. A call can take a few milliseconds.
func CalendarEnd(l *limiter.Limit, wall int64) int64 {
	zone := l.Zone
	if zone == nil {
		zone = time.UTC
	}
	now := time.Unix(0, wall).In(zone)
	switch l.Calendar {
	case limiter.Minute:
		return clockEnd(now, func(t time.Time) bool { return t.Second() == 0 })
	case limiter.Hour:
		return clockEnd(now, func(t time.Time) bool { return t.Minute() == 0 && t.Second() == 0 })
	case limiter.Lifetime:
		return limiter.LifetimeEnd
	default:
		return dateEnd(l, now).UnixNano()
	}
}

// dateEnd returns the first whole second after now at which the local date reaches the first day of
// the next window.
func dateEnd(l *limiter.Limit, now time.Time) time.Time {
	next := nextWindowDate(l, latestDate(l, now))
	at := now
	const day = 24 * time.Hour
	for dateOf(l, at.Add(day+maxClockShift)).Before(next) {
		at = at.Add(day)
	}
	// The first time that the date is reached counts, even if the clock is
	// put back afterwards.
	at = at.Truncate(time.Minute)
	for dateOf(l, at).Before(next) || !at.After(now) {
		at = at.Add(time.Minute)
	}
	for earlier := at.Add(-time.Second); earlier.After(now) && !dateOf(l, earlier).Before(next); earlier = at.Add(-time.Second) {
		at = earlier
	}
	return at
}

// clockEnd returns the first whole second after now at which a window begins or the zone's offset
// changes.
func clockEnd(now time.Time, begins func(time.Time) bool) int64 {
	for at := now.Truncate(time.Second).Add(time.Second); ; at = at.Add(time.Second) {
		_, offset := at.Zone()
		_, before := at.Add(-time.Second).Zone()
		if begins(at) || offset != before {
			return at.UnixNano()
		}
	}
}

// dateOf returns the local date of t, as midnight UTC. A date begins at l.StartsAt.
func dateOf(l *limiter.Limit, t time.Time) time.Time {
	year, month, day := t.Date()
	if time.Duration(t.Hour()*60+t.Minute())*time.Minute < l.StartsAt {
		day--
	}
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
}

// latestDate returns the latest local date up to t. It differs from t's date if the clock was set
// back across midnight.
func latestDate(l *limiter.Limit, t time.Time) time.Time {
	latest := dateOf(l, t)
	for at := t.Add(-maxClockShift).Truncate(time.Minute); at.Before(t); at = at.Add(time.Minute) {
		if d := dateOf(l, at); d.After(latest) {
			latest = d
		}
	}
	return latest
}

// nextWindowDate returns the first date after the given one on which a window begins.
func nextWindowDate(l *limiter.Limit, date time.Time) time.Time {
	for {
		date = date.AddDate(0, 0, 1)
		if begins(l, date) {
			return date
		}
	}
}

// begins reports whether a window begins on the date.
func begins(l *limiter.Limit, date time.Time) bool {
	switch l.Calendar {
	case limiter.Week:
		return date.Weekday() == time.Weekday(max(l.Anchor, 1)%7)
	case limiter.Month, limiter.Quarter:
		if l.Calendar == limiter.Quarter && date.Month()%3 != 1 {
			return false
		}
		isLast := date.AddDate(0, 0, 1).Day() == 1
		anchor := max(l.Anchor, 1)
		return date.Day() == anchor || (isLast && date.Day() < anchor)
	case limiter.Year:
		return date.YearDay() == 1
	default:
		return true
	}
}
