package response

import (
	"net/http"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// maxInteger is the largest integer of a structured field (RFC 9651, section
// 3.3.1).
const maxInteger = 999_999_999_999_999

// HeaderWriter writes the rate limit headers of decisions. It is safe for concurrent use.
type HeaderWriter struct {
	ietf, ietf12, legacy, x bool
	retryAfterDate          bool
	jitter                  float64
	// now is used only to convert a wait to an absolute time, never for a decision.
	now func() time.Time
}

// NewHeaderWriter returns a writer of the headers that fields selects.
func NewHeaderWriter(fields Fields) *HeaderWriter {
	on := func(d Dialect) bool { return slices.Contains(fields.Dialects, d) }
	f := &HeaderWriter{
		ietf:           on(IETF) || on(IETF12),
		ietf12:         on(IETF12),
		legacy:         on(Legacy),
		x:              on(X),
		retryAfterDate: fields.RetryAfterDate,
		now:            time.Now,
	}
	if fields.Jitter > 0 {
		f.jitter = min(fields.Jitter, MaxJitter)
	}
	return f
}

// Write sets the rate limit headers of d, and Retry-After if denies is set. A response that
// only reports an exhausted key does not deny.
func (f *HeaderWriter) Write(h http.Header, d *policy.Decision, denies bool) {
	var room [UsualLimits]Limit
	limits := appendLimits(room[:0], d)
	f.WriteLimits(h, limits)
	if denies {
		f.WriteRetryAfter(h, limits)
	}
}

// WriteLimits sets the headers of the enabled dialects. A limit that was not counted appears
// only in RateLimit-Policy, because its remaining units are unknown. A limit that a share
// decided appears with the share's numbers. At most MaxShown limits are reported.
func (f *HeaderWriter) WriteLimits(to http.Header, limits []Limit) Written {
	var room [256]byte
	var values headerValues
	text := room[:0]
	if f.ietf || f.legacy {
		setPaces(limits, 0)
	}
	if f.ietf {
		limits := limitsToShow(limits)
		text = values.add(policyHeader, appendPolicyHeader(text, limits))
		text = values.add(stateHeader, appendStateHeader(text, limits, f.ietf12))
	}
	if f.legacy {
		if quota, p, ok := tightest(limits, 0); ok {
			text = values.addNumbers(text, legacyHeaders, quota, p, p.seconds())
		}
	}
	if f.x {
		now := f.now()
		clock := ticks(now.Nanosecond())
		setPaces(limits, clock)
		if quota, p, ok := tightest(limits, clock); ok {
			text = values.addNumbers(text, xHeaders, quota, p, now.Add(p.span).Add(time.Second-1).Unix())
		}
	}
	return values.setIn(to, string(text))
}

// headerNames lists the rate limit headers in the order in which they are written.
var headerNames = [...]string{
	"Ratelimit-Policy", "Ratelimit",
	"Ratelimit-Limit", "Ratelimit-Remaining", "Ratelimit-Reset",
	"X-Ratelimit-Limit", "X-Ratelimit-Remaining", "X-Ratelimit-Reset",
}

// These are indexes of headerNames.
const (
	policyHeader  = 0
	stateHeader   = 1
	legacyHeaders = 2
	xHeaders      = legacyHeaders + figures
)

// These are the offsets from legacyHeaders and xHeaders.
const (
	limitFigure = iota
	remainingFigure
	resetFigure
	figures
)

// headerValues lists headers whose values are concatenated in one string, so that they take
// one allocation.
type headerValues struct {
	count   int
	headers [len(headerNames)]int
	ends    [len(headerNames)]int
}

// add records that the bytes appended to text since the last add are the value of a header.
// It returns text.
func (v *headerValues) add(header int, text []byte) []byte {
	v.headers[v.count] = header
	v.ends[v.count] = len(text)
	v.count++
	return text
}

// addNumbers appends Limit, Remaining and Reset. Reset is left out if time restores nothing.
func (v *headerValues) addNumbers(text []byte, first int, quota int64, p pace, reset int64) []byte {
	text = v.add(first+limitFigure, httpsyntax.AppendDecimal(text, clamp(quota)))
	text = v.add(first+remainingFigure, httpsyntax.AppendDecimal(text, clamp(p.units)))
	if p.span >= 0 {
		text = v.add(first+resetFigure, httpsyntax.AppendDecimal(text, reset))
	}
	return text
}

// setIn sets each listed header to its part of text. It skips an empty value, because an empty
// list is not sent (RFC 9651, section 3.1).
func (v *headerValues) setIn(h http.Header, text string) (written Written) {
	if text == "" {
		return written
	}
	written.values = make([]string, v.count)
	start := 0
	for i, end := range v.ends[:v.count] {
		written.values[i] = text[start:end]
		written.present |= 1 << v.headers[i]
		if end > start {
			h[headerNames[v.headers[i]]] = written.values[i : i+1 : i+1]
		}
		start = end
	}
	return written
}

// unixAfter returns the Unix time that is the given seconds from now, rounded up.
func (f *HeaderWriter) unixAfter(seconds int64) int64 {
	now := f.now()
	if now.Nanosecond() > 0 {
		seconds++
	}
	return now.Unix() + seconds
}

// clamp limits n to the range from 0 to maxInteger.
func clamp(n int64) int64 { return min(max(n, 0), maxInteger) }
