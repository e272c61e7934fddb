package httpsyntax

import (
	"net/http"
	"time"
)

// This file reads from the headers of a response how long its server wants a client
// to wait. [RetryAfter] reads an explicit wait, and [UntilReset] derives one from the state of
// the server's rate limits.
//
// Invalid values are ignored. A wait is never negative, but can be centuries long, so callers
// must bound it.

// maxSkew is how far a response's Date can lag without a wrong clock: it is rounded down to a
// second, and takes time to arrive.
const maxSkew = 2 * time.Second

// RetryAfter returns the wait in Retry-After-Ms or Retry-After (RFC 9110, section 10.2.3). Like
// the SDKs of OpenAI and Anthropic, it prefers the former unless that is 0, and accepts
// fractions in both. ok is false if neither is valid.
func RetryAfter(h http.Header, now time.Time) (wait time.Duration, ok bool) {
	millis, hasMillis := parseDecimal(h.Get("Retry-After-Ms"))
	if millis > 0 {
		return durationOf(millis / 1000), true
	}
	value := h.Get("Retry-After")
	if seconds, ok := parseDecimal(value); ok {
		return durationOf(seconds), true
	}
	if date, ok := parseDate(value); ok {
		return until(date, serverTime(h, now)), true
	}
	return 0, hasMillis
}

// serverTime returns the current time on the server's clock, which the dates in h refer to.
func serverTime(h http.Header, now time.Time) time.Time {
	date, err := http.ParseTime(h.Get("Date"))
	if err == nil && now.Sub(date).Abs() > maxSkew {
		return date
	}
	return now
}
