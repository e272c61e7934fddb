package accesslog

import (
	"strings"
	"time"
)

// lastDay remembers the date and zone of a time in one of the two commonest forms, CLF and
// RFC 3339. Most lines share both with the line before, and then only the clock needs parsing.
type lastDay struct {
	date, zone string
	midnight   time.Time
}

// lookup returns the time of s if s has the remembered date and zone.
func (d *lastDay) lookup(s string) (time.Time, bool) {
	date, clock, zone, ok := splitStamp(s)
	return d.midnight.Add(clock), ok && date == d.date && zone == d.zone
}

// remember notes that s was parsed as t.
func (d *lastDay) remember(s string, t time.Time) {
	if date, clock, zone, ok := splitStamp(s); ok {
		*d = lastDay{date, zone, t.Add(-clock)}
	}
}

// splitStamp cuts "17/May/2024:10:05:03 +0200" or "2024-05-17T10:05:03.25Z" around its time of day.
// It accepts only zones with a fixed offset, in which every day has 24 hours.
func splitStamp(s string) (date string, clock time.Duration, zone string, ok bool) {
	switch {
	case len(s) > 20 && s[2] == '/' && isLetter(s[3]) && s[11] == ':':
		date = s[:12]
		s = s[12:]
	case len(s) > 19 && s[4] == '-' && s[10] == 'T':
		date = s[:11]
		s = s[11:]
	default:
		return "", 0, "", false
	}
	hour, _ := cutTwoDigits(s)
	minute, _ := cutTwoDigits(s[3:])
	second, rest := cutTwoDigits(s[6:])
	nanos, zone := cutFraction(rest)
	offset := strings.TrimPrefix(zone, " ")
	ok = s[2] == ':' && s[5] == ':' && min(hour, minute, second) >= 0 && hour <= 23 && minute <= 59 && second <= 59 &&
		(offset == "Z" || (offset != "" && (offset[0] == '+' || offset[0] == '-')))
	return date, time.Duration((hour*60+minute)*60+second)*time.Second + time.Duration(nanos), zone, ok
}
