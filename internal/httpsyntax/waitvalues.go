package httpsyntax

import (
	"math"
	"net/http"
	"regexp"
	"strconv"
	"time"
)

// minUnixTime separates a reset in Unix seconds (after 1985) from a wait (of 15 years).
const minUnixTime = 5e8

// parseReset returns the wait until a reset. Servers give it as seconds from now, as Unix time in
// seconds or milliseconds, as a date, or as a duration such as 6m0s.
func parseReset(value string, now time.Time) (wait time.Duration, ok bool) {
	if seconds, ok := parseDecimal(value); ok {
		if seconds < minUnixTime {
			return durationOf(seconds), true
		}
		inMilliseconds := seconds >= minUnixTime*1000
		if inMilliseconds {
			seconds /= 1000
		}
		return until(time.Unix(0, 0).Add(durationOf(seconds)), now), true
	}
	if date, ok := parseDate(value); ok {
		return until(date, now), true
	}
	wait, err := time.ParseDuration(value)
	if err != nil || wait < 0 {
		return 0, false
	}
	return wait, true
}

// parseDate parses an HTTP date or an RFC 3339 timestamp.
func parseDate(value string) (date time.Time, ok bool) {
	date, err := http.ParseTime(value)
	if err != nil {
		date, err = time.Parse(time.RFC3339, value)
	}
	return date, err == nil
}

// decimal excludes the signs, hexadecimal numbers, Inf and NaN that strconv.ParseFloat accepts.
var decimal = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?$`)

// parseDecimal parses a number without a sign. One that is too large gives infinity.
func parseDecimal(s string) (n float64, ok bool) {
	if !decimal.MatchString(s) {
		return 0, false
	}
	n, _ = strconv.ParseFloat(s, 64)
	return n, true
}

// durationOf converts seconds to a Duration, to the millisecond and without overflow.
func durationOf(seconds float64) time.Duration {
	if seconds >= float64(math.MaxInt64/time.Second) {
		return math.MaxInt64
	}
	return time.Duration(math.Round(seconds*1000)) * time.Millisecond
}

// until returns the time from now to date, or 0 if that has passed.
func until(date, now time.Time) time.Duration {
	return max(date.Sub(now), 0)
}
