package response

import (
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// NoRetry means that waiting does not help, so Retry-After is not sent.
const NoRetry = 0

// RetryAfter returns the whole seconds, at least 1, after which a denied request would pass
// every limit, or NoRetry.
func RetryAfter(limits []Limit) int64 {
	longest := int64(1)
	for i := range limits {
		l := &limits[i]
		switch {
		case l.allowed:
		case l.retryAfter < 0:
			return NoRetry
		default:
			longest = max(longest, httpsyntax.Ceil(l.retryAfter, time.Second))
		}
	}
	return longest
}

// FormatWait formats a wait for people, rounded up: in seconds below an hour, in hours and
// minutes below a day, and otherwise in days and hours.
func FormatWait(seconds int64) string {
	minutes := (seconds + 59) / 60
	hours := (seconds + 3599) / 3600
	switch {
	case seconds < 3600:
		return strconv.FormatInt(seconds, 10) + " s"
	case minutes < 24*60:
		return formatUnits(minutes, 60, "h", "min")
	}
	return formatUnits(hours, 24, "d", "h")
}

// formatUnits formats n small units in two units, such as "1 h 30 min" for 90 minutes. per is
// the number of small units in a large one.
func formatUnits(n, per int64, large, small string) string {
	text := strconv.FormatInt(n/per, 10) + " " + large
	if n%per == 0 {
		return text
	}
	return text + " " + strconv.FormatInt(n%per, 10) + " " + small
}

// WriteRetryAfter sets Retry-After for a denial, unless waiting does not help.
func (f *HeaderWriter) WriteRetryAfter(h http.Header, limits []Limit) {
	if seconds := RetryAfter(limits); seconds != NoRetry {
		f.writeSeconds(h, seconds)
	}
}

// WriteWait sets Retry-After to wait, if that is positive.
func (f *HeaderWriter) WriteWait(h http.Header, wait time.Duration) {
	if wait > 0 {
		f.writeSeconds(h, httpsyntax.Ceil(wait, time.Second))
	}
}

// writeSeconds sets Retry-After, with the configured jitter and format.
func (f *HeaderWriter) writeSeconds(h http.Header, seconds int64) {
	if f.jitter > 0 {
		most := int64(float64(seconds) * f.jitter)
		seconds += rand.Int64N(most + 1) //nolint:gosec // it scatters clients and guards nothing
	}
	value := strconv.FormatInt(seconds, 10)
	if f.retryAfterDate {
		value = time.Unix(f.unixAfter(seconds), 0).UTC().Format(http.TimeFormat)
	}
	httpsyntax.SetHeader(h, "Retry-After", value)
}
