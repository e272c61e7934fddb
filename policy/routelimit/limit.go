package routelimit

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Rate is one or more valid rates, as returned by [ParseRate].
type Rate struct {
	rates []policy.Rate // the shortest period first
	// Burst, if not 0, makes the rate with the shortest period a token bucket of that size.
	Burst int64
}

// bareMinute matches the end of "5/m". A policy refuses that because its quotas can last a month.
var bareMinute = regexp.MustCompile(`(/ ?| (?i:per|every) )m$`)

// SpellMinute rewrites a rate such as "5/m" as "5/min", which a policy accepts. It returns other text unchanged.
func SpellMinute(rate string) string {
	spaced := strings.Join(strings.Fields(rate), " ")
	if bareMinute.MatchString(spaced) {
		return spaced + "in"
	}
	return rate
}

// ParseRate parses rates in the syntax of [policy.ParseRate] that are separated by semicolons or commas, and checks
// that sliding logs can enforce them. The error is a [*policy.InputError] for the field "rate".
func ParseRate(text string) (Rate, error) {
	parts := policy.SplitRates(text, policy.MaxInlineLimits+1)
	if len(parts) > policy.MaxInlineLimits {
		return Rate{}, rateError("must be at most %d rates", policy.MaxInlineLimits)
	}
	var rates []policy.Rate
	for _, part := range parts {
		rate, err := parseOne(part)
		if err != nil {
			return Rate{}, err
		}
		at, found := slices.BinarySearchFunc(rates, rate, func(a, b policy.Rate) int { return cmp.Compare(a.Length, b.Length) })
		if found {
			return Rate{}, rateError("two rates have the period %v: keep one of them", rate.Length)
		}
		rates = slices.Insert(rates, at, rate)
	}
	return Rate{rates: rates}, nil
}

func parseOne(text string) (policy.Rate, error) {
	rate, err := policy.ParseRate(SpellMinute(text))
	switch {
	case err != nil:
		return rate, rateError("%v", err)
	case rate.Count > limiter.MaxCount:
		return rate, rateError("the count must be at most %d, got %d", int64(limiter.MaxCount), rate.Count)
	case rate.Length < limiter.MinPeriod || rate.Length > limiter.MaxPeriod:
		return rate, rateError("the period must be %v to %.0f days, got %v", limiter.MinPeriod, limiter.MaxPeriod.Hours()/24, rate.Length)
	}
	return rate, nil
}

func rateError(format string, args ...any) error {
	return &policy.InputError{Field: "rate", Detail: fmt.Sprintf(format, args...)}
}

// Period returns the shortest period, which is part of a derived name. So adding a longer one keeps the counters.
func (r Rate) Period() time.Duration { return r.rates[0].Length }

// Limit is what enforces a Rate. It is immutable.
type Limit struct {
	// Limit has the shortest period.
	limiter.Limit
	more []limiter.Limit
	// givenName is the argument of [Rate.Limit].
	givenName string
}

// Policy returns l as the inline policy that operators see.
func (l *Limit) Policy() *policy.Inline {
	limits := append([]limiter.Limit{l.Limit}, l.more...)
	return &policy.Inline{Name: policy.InlinePrefix + l.Name, Limits: limits}
}

// ApplyTo makes l the limits of a check.
func (l *Limit) ApplyTo(check *policy.Request) {
	check.Limit = &l.Limit
	check.Isolated = true
	if len(l.more) > 0 {
		check.MoreLimits = &l.more
	}
}

// Limit returns the limit that enforces r under the given name, which may be any text.
//
// A name that [policy.ValidName] accepts becomes the limit's name. Any other is replaced by the
// words of its first line and a hash, so later lines never appear in response headers.
func (r Rate) Limit(name string) Limit {
	validName := limitName(name, r.Period())
	limits := make([]limiter.Limit, len(r.rates))
	for i, rate := range r.rates {
		limits[i] = limiter.Limit{Name: validName, Algorithm: limiter.SlidingLog, Count: rate.Count, Period: rate.Length}
	}
	if r.Burst > 0 {
		limits[0].Algorithm = limiter.TokenBucket
		limits[0].Burst = r.Burst
	}
	return Limit{Limit: limits[0], more: limits[1:], givenName: name}
}

// CheckName returns a [*policy.InputError] for the field "name" unless a user may give that name.
func CheckName(name string) error {
	if name == "" || len(name) > maxNameBytes {
		detail := fmt.Sprintf(`must be 1 to %d bytes that identify the counter, such as "POST /login", got %d`, maxNameBytes, len(name))
		return &policy.InputError{Field: "name", Detail: detail}
	}
	return nil
}
