package httpapi

import (
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// retryAfterOf returns the wait in a response's Retry-After (RFC 9110, section 10.2.3). ok is
// false unless the status is 429 or 503 and the header is valid.
func retryAfterOf(response *http.Response, now time.Time) (pause time.Duration, ok bool) {
	if response.StatusCode != http.StatusTooManyRequests && response.StatusCode != http.StatusServiceUnavailable {
		return 0, false
	}
	field := response.Header.Get("Retry-After")
	if isDigits(field) {
		seconds, err := strconv.ParseInt(field, 10, 64)
		if err != nil || seconds > math.MaxInt64/int64(time.Second) {
			return math.MaxInt64, true // out of range
		}
		return time.Duration(seconds) * time.Second, true
	}
	date, err := http.ParseTime(field)
	if err != nil {
		return 0, false
	}
	return max(date.Sub(now), 0), true
}

func isDigits(s string) bool {
	return s != "" && strings.Trim(s, "0123456789") == ""
}
