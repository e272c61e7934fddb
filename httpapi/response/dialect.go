package response

import (
	"errors"
	"fmt"
	"slices"
)

// Dialect is a format of rate limit headers.
type Dialect string

const (
	// IETF is RateLimit-Policy and RateLimit as structured fields
	// (draft-ietf-httpapi-ratelimit-headers, revisions 08 to 11).
	IETF Dialect = "ietf"
	// IETF12 is IETF with r and t repeated as a and w, their names in revision 12,
	// so that clients of either revision can read it. Together with IETF there is
	// still one RateLimit header, this one.
	IETF12 Dialect = "ietf12"
	// Legacy is RateLimit-Limit, RateLimit-Remaining and RateLimit-Reset of
	// the limit closest to denying (revision 06 of that draft and before).
	Legacy Dialect = "legacy"
	// X is X-RateLimit-Limit, X-RateLimit-Remaining and X-RateLimit-Reset of
	// the limit closest to denying. Its reset is a time in Unix seconds, as in
	// GitHub's API.
	X Dialect = "x"
	// None sends no rate limit headers. It cannot be combined with another dialect.
	None Dialect = "none"
)

var knownDialects = []Dialect{IETF, Legacy, X, IETF12, None}

// MaxJitter is the largest Jitter of [Fields].
const MaxJitter = 0.1

// Fields selects the headers that report limits to clients. The zero value sends only
// Retry-After, in seconds.
type Fields struct {
	// Dialects lists the formats of the rate limit headers that are sent with every decision.
	// Empty is the same as None.
	Dialects []Dialect
	// RetryAfterDate makes Retry-After of a denial a date (RFC 9110, section
	// 10.2.3) instead of seconds. It is rounded up to a whole second, so that
	// it never comes early.
	RetryAfterDate bool
	// Jitter is the largest fraction of the wait, from 0 to MaxJitter, that is randomly added
	// to Retry-After, so that clients denied together do not all return together. Only whole
	// seconds are added, so short waits do not change.
	Jitter float64
}

// Validate reports every invalid field, each on a line that starts with the field's name.
// Invalid Fields are still safe to use: an unknown dialect, or None beside others, is ignored,
// and Jitter is clamped to its range.
func (f Fields) Validate() error {
	var errs []error
	fail := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	for i, d := range f.Dialects {
		switch {
		case !slices.Contains(knownDialects, d):
			fail("Dialects[%d]: must be one of %q, got %q", i, knownDialects, d)
		case d == None && len(f.Dialects) > 1:
			fail("Dialects[%d]: %q stands alone: remove it, or all the others", i, d)
		}
	}
	if !(f.Jitter >= 0 && f.Jitter <= MaxJitter) { // NaN is out of range too
		fail("Jitter: must be 0 to %v, got %v", MaxJitter, f.Jitter)
	}
	return errors.Join(errs...)
}
