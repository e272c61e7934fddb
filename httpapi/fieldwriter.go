package httpapi

import (
	"net/http"
	"slices"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// maxInteger is the largest integer of a structured field (RFC 9651, section
// 3.3.1).
const maxInteger = 999_999_999_999_999

// fieldWriter writes the header fields of decisions. It is safe for
// concurrent use.
type fieldWriter struct {
	ietf, legacy, x bool
	policy          policyField
	state           stateField
	retryAfterDate  bool
	jitter          float64
	// now is read to show a wait as a moment, never to decide anything.
	now func() time.Time
}

// newFieldWriter returns the writer of fields for decisions under policies,
// which returns those in force.
func newFieldWriter(fields Fields, policies func() *policy.Set) *fieldWriter {
	on := func(d Dialect) bool { return slices.Contains(fields.Dialects, d) }
	f := &fieldWriter{
		ietf:           on(IETF) || on(IETF12),
		legacy:         on(Legacy),
		x:              on(X),
		policy:         policyField{policies: policies},
		state:          stateField{twice: on(IETF12)},
		retryAfterDate: fields.RetryAfterDate,
		now:            time.Now,
	}
	if fields.Jitter > 0 {
		f.jitter = min(fields.Jitter, MaxJitter)
	}
	return f
}

// write sets the fields of a decision: those of the dialects whatever it
// says, and Retry-After on an answer that denies. To tell about a key that is
// at its limit denies nothing.
func (f *fieldWriter) write(h http.Header, d *policy.Decision, denies bool) {
	var room [usualLimits]limitFields
	limits := fieldsOf(room[:0], d)
	f.writeLimits(h, d.Policy, limits)
	if denies {
		f.writeRetryAfter(h, limits)
	}
}

// writeLimits sets the fields of the dialects that are on. Limits that nobody
// counted (the failure mode admitted or denied) appear in RateLimit-Policy
// only: they are in force, but what remains of them is not known. Those that
// a share stood in for appear with the share's numbers. Of more than maxShown
// limits, the fields tell of those that are closest to denying.
func (f *fieldWriter) writeLimits(to http.Header, policyName string, limits []limitFields) {
	var room [256]byte
	var values headerValues
	h, text := &header{fields: to}, room[:0]
	if f.ietf || f.legacy {
		setPaces(limits, 0)
	}
	if f.ietf {
		limits := shown(limits)
		h.set("Ratelimit-Policy", f.policy.of(policyName, limits))
		text = values.add("Ratelimit", f.state.write(text, limits))
	}
	if f.legacy {
		if quota, p, ok := tightest(limits, 0); ok {
			text = values.addNumbers(text, &legacyNames, quota, p, p.seconds())
		}
	}
	if f.x {
		now := f.now()
		clock := ticks(now.Nanosecond())
		setPaces(limits, clock)
		if quota, p, ok := tightest(limits, clock); ok {
			text = values.addNumbers(text, &xNames, quota, p, now.Add(p.span).Add(time.Second-1).Unix())
		}
	}
	values.setIn(h, string(text))
}

var (
	legacyNames = [...]string{"Ratelimit-Limit", "Ratelimit-Remaining", "Ratelimit-Reset"}
	xNames      = [...]string{"X-Ratelimit-Limit", "X-Ratelimit-Remaining", "X-Ratelimit-Reset"}
)

// headerValues lists headers whose values follow each other in one text, so that they
// take one allocation.
type headerValues struct {
	count int
	names [1 + len(legacyNames) + len(xNames)]string
	ends  [1 + len(legacyNames) + len(xNames)]int
}

// add names the value that has just been appended to text, and returns text.
func (v *headerValues) add(name string, text []byte) []byte {
	v.names[v.count], v.ends[v.count] = name, len(text)
	v.count++
	return text
}

// addNumbers appends Limit, Remaining and Reset. Reset is left out if time restores nothing.
func (v *headerValues) addNumbers(text []byte, names *[3]string, quota int64, p pace, reset int64) []byte {
	text = v.add(names[0], appendDigits(text, clamp(quota)))
	text = v.add(names[1], appendDigits(text, clamp(p.units)))
	if p.span >= 0 {
		text = v.add(names[2], appendDigits(text, reset))
	}
	return text
}

func (v *headerValues) setIn(h *header, text string) {
	start := 0
	for i, end := range v.ends[:v.count] {
		h.set(v.names[i], text[start:end])
		start = end
	}
}

// header sets several fields, whose values share one allocation.
type header struct {
	fields http.Header
	room   []string
}

// set sets a field whose name is in canonical form already. An empty list is
// a field that is not sent (RFC 9651, section 3.1).
func (h *header) set(name, value string) {
	if value == "" {
		return
	}
	if len(h.room) == 0 {
		h.room = make([]string, 5) // as many as the usual dialects have
	}
	h.room[0] = value
	h.fields[name], h.room = h.room[:1:1], h.room[1:]
}

// moment is the Unix time in so many seconds, rounded up.
func (f *fieldWriter) moment(seconds int64) int64 {
	now := f.now()
	if now.Nanosecond() > 0 {
		seconds++
	}
	return now.Unix() + seconds
}

func clamp(n int64) int64 { return min(max(n, 0), maxInteger) }

// set is header.set for a single field.
func set(h http.Header, name, value string) { (&header{h, make([]string, 1)}).set(name, value) }
