package routelimit

import (
	"fmt"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Rate is a valid rate, as returned by [ParseRate].
type Rate struct{ rate policy.Rate }

// ParseRate parses a rate in the syntax of [policy.ParseRate], and checks that a sliding log can
// enforce it. The error is a [*policy.InputError] for the field "rate".
func ParseRate(text string) (Rate, error) {
	rate, err := policy.ParseRate(text)
	switch {
	case err != nil:
		return Rate{}, rateError("%v", err)
	case rate.Count == 0:
		return Rate{}, rateError("the count must be at least 1, as in 5/min")
	case rate.Count > limiter.MaxLogCount:
		return Rate{}, rateError("the count must be at most %d, got %d: use a shorter period, or a policy", limiter.MaxLogCount, rate.Count)
	case rate.Length < limiter.MinPeriod || rate.Length > limiter.MaxPeriod:
		return Rate{}, rateError("the period must be %v to %.0f days, got %v", limiter.MinPeriod, limiter.MaxPeriod.Hours()/24, rate.Length)
	}
	return Rate{rate}, nil
}

func rateError(format string, args ...any) error {
	return &policy.InputError{Field: "rate", Detail: fmt.Sprintf(format, args...)}
}

// Limit returns the limit that enforces r under the given name, which may be any text.
//
// A name that [policy.ValidName] accepts becomes the limit's name. Any other is replaced by the
// words of its first line and a hash, so later lines never appear in response headers.
func (r Rate) Limit(name string) limiter.Limit {
	return limiter.Limit{
		Name:      limitName(name, r.rate.Length),
		Algorithm: limiter.SlidingLog,
		Count:     r.rate.Count,
		Period:    r.rate.Length,
	}
}

// New checks a user's rate and name, and returns their limit. The error is a
// [*policy.InputError] for the field "rate" or "name".
func New(rate, name string) (limiter.Limit, error) {
	parsed, err := ParseRate(rate)
	if err != nil {
		return limiter.Limit{}, err
	}
	if name == "" || len(name) > maxNameBytes {
		detail := fmt.Sprintf(`must be 1 to %d bytes that identify the counter, such as "POST /login", got %d`, maxNameBytes, len(name))
		return limiter.Limit{}, &policy.InputError{Field: "name", Detail: detail}
	}
	return parsed.Limit(name), nil
}
