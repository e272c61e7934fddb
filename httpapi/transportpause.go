package httpapi

import (
	"context"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

const (
	// shareTimeout bounds how long a response is held while its pause is shared.
	shareTimeout = time.Second
	// maxSkew is how far a response's Date can lag without a wrong clock: it is rounded down to
	// a second, and takes time to arrive.
	maxSkew = 2 * time.Second
	// minUnixTime separates a reset in Unix seconds (after 1985) from a wait (of 15 years).
	minUnixTime = 5e8
)

// pause holds key for d in this Transport and, through its Node, in all that share the policy.
func (t *Transport) pause(ctx context.Context, key string, d time.Duration) {
	t.holds.set(key, time.Now(), d)
	if node, ok := t.Node.(pauser); ok && d > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shareTimeout)
		defer cancel()
		// After a failure, each of the others learns of the pause from its own next response.
		_, _ = node.Pause(ctx, policy.Request{Policy: t.Policy, Key: key}, min(d, maxHold))
	}
}

// pauseOf returns how long the sender of a response wants no more requests. refused is set if
// the request may be repeated after that time.
func pauseOf(response *http.Response, now time.Time) (pause time.Duration, refused bool) {
	h := response.Header
	if date, err := http.ParseTime(h.Get("Date")); err == nil && now.Sub(date).Abs() > maxSkew {
		now = date // the times in the headers are on the server's clock
	}
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusForbidden:
		if pause, ok := parseRetryAfter(h.Get("Retry-After"), now); ok {
			return pause, true
		}
		return untilReset(h, now)
	}
	if age := h.Get("Age"); age == "" || age == "0" { // a cached response has outdated figures
		pause, _ = untilReset(h, now)
	}
	return pause, false
}

// parseRetryAfter returns the wait in a value of Retry-After (RFC 9110, section 10.2.3).
func parseRetryAfter(value string, now time.Time) (wait time.Duration, ok bool) {
	if isDigits(value) {
		seconds, _ := parseDecimal(value)
		return durationOf(seconds), true
	}
	date, err := http.ParseTime(value)
	return max(date.Sub(now), 0), err == nil
}

// untilReset returns the time until all limits in h that have nothing remaining are reset. ok
// is false if there is no such limit.
func untilReset(h http.Header, now time.Time) (longest time.Duration, ok bool) {
	consider := func(remaining, reset string) {
		if n, valid := parseDecimal(remaining); !valid || n > 0 {
			return
		}
		if wait, valid := parseReset(reset, now); valid {
			longest, ok = max(longest, wait), true
		}
	}
	if lines := h.Values("RateLimit"); len(lines) > 0 {
		list := quotedString.ReplaceAllString(strings.Join(lines, ","), "")
		for item := range strings.SplitSeq(list, ",") {
			consider(parameter(item, ";", "r="), parameter(item, ";", "t="))
		}
		consider(parameter(list, ",", "remaining="), parameter(list, ",", "reset=")) // revision 07 of the draft
	}
	consider(h.Get("RateLimit-Remaining"), h.Get("RateLimit-Reset"))
	consider(h.Get("X-RateLimit-Remaining"), h.Get("X-RateLimit-Reset"))
	return longest, ok
}

// quotedString matches the name of a limit, which may contain separators.
var quotedString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// parameter returns the rest of the first element of list that has the prefix, or "".
func parameter(list, separator, prefix string) string {
	for element := range strings.SplitSeq(list, separator) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(element), prefix); ok {
			return value
		}
	}
	return ""
}

// parseReset returns the wait until a reset. Servers give it as seconds from now, as Unix time in
// seconds or milliseconds, or as a date.
func parseReset(value string, now time.Time) (wait time.Duration, ok bool) {
	at, err := time.Parse(time.RFC3339, value)
	switch n, isNumber := parseDecimal(value); {
	case err == nil:
	case !isNumber:
		return parseRetryAfter(value, now)
	case n < minUnixTime:
		return durationOf(n), true
	case n < minUnixTime*1000:
		at = time.Unix(0, 0).Add(durationOf(n))
	default:
		at = time.Unix(0, 0).Add(durationOf(n / 1000))
	}
	return max(at.Sub(now), 0), true
}

// parseDecimal parses digits with an optional fraction. Too many digits give infinity.
func parseDecimal(s string) (n float64, ok bool) {
	if !isDigits(strings.Replace(s, ".", "", 1)) {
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

func isDigits(s string) bool {
	return s != "" && strings.Trim(s, "0123456789") == ""
}
