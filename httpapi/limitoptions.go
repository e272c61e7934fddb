package httpapi

import (
	"fmt"
	"net/http"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// limitSettings are the options that a [Middleware] does not take.
type limitSettings struct {
	accepted bool // they were given to Limit or NewLimiter
	key      *Key
	hasName  bool // WithName was given
	name     string
	route    func(*http.Request) string
	rate     func(*http.Request) string
	burst    *int64

	application string // from WithApplication
}

// misplaced reports whether any of them was given to another function, which would ignore it.
func (s *limitSettings) misplaced() bool {
	given := s.key != nil || s.hasName || s.route != nil || s.rate != nil || s.burst != nil || s.application != ""
	return given && !s.accepted
}

// WithKey makes a [Limit] count requests by key. Those that lack it are still counted by address.
func WithKey(key Key) Option {
	return func(s *settings) { s.limit.key = &key }
}

// WithApplication names the service that a [Limit] belongs to, in place of the environment variable
// MURMURATE_APPLICATION and the import path of the main package. A limit is known by that name, its
// route's method and pattern, its shortest period and its kind of key.
//
// Setting or changing the name restarts the counts once, and overrides must be set again. It has no
// effect on a limit with [WithName], or on one that counts only in its process. Empty: the variable.
func WithApplication(name string) Option {
	return func(s *settings) { s.limit.application = name }
}

// WithName names the counters of a [Limit], in 1 to 1,024 bytes. Limits with the same name, period
// and key share a counter, on any route and in any program that uses the same cluster. The name
// appears in the rate limit headers. To share with Node.js or Python, count by address or with
// [ByFunc], because other keys include their source, as in "header:x-api-key=k1".
func WithName(name string) Option {
	return func(s *settings) {
		s.limit.hasName = true
		s.limit.name = name
	}
}

// WithRoute tells a [Limit] the route of a request, such as "GET /users/{id}", for routers that do
// not put it in [http.Request.Pattern]. Each result has its own counters and is kept in memory, so
// never return text that the client chooses, such as the path. route must be safe for concurrent
// use. Nil: the request's Pattern.
func WithRoute(route func(*http.Request) string) Option {
	return func(s *settings) { s.limit.route = route }
}

// WithRate lets a [Limit] choose the rate for each request, for example by the user's plan. If rate
// returns "", the limit's own rate applies. An invalid rate is logged, and the request gets 500.
//
// A client whose rate changes keeps what it has used of each period that both rates have, provided
// that their shortest period is the same. So never let the client choose the period. rate must be
// safe for concurrent use.
func WithRate(rate func(*http.Request) string) Option {
	return func(s *settings) { s.limit.rate = rate }
}

// WithBurst makes a [Limit] or a [Limiter] a token bucket, which admits up to burst requests at once
// and refills at the rate. Of several rates, only the one with the shortest period becomes a bucket.
// burst must be at least 1.
func WithBurst(burst int) Option {
	return func(s *settings) { s.limit.burst = new(int64(burst)) }
}

// parseRate returns a limit's rate with its burst. It also checks the name.
func (s *limitSettings) parseRate(text string) (routelimit.Rate, error) {
	rate, err := routelimit.ParseRate(text)
	if err != nil {
		return rate, err
	}
	if s.burst != nil {
		if *s.burst < 1 || *s.burst > limiter.MaxCount {
			return rate, fmt.Errorf("WithBurst needs 1 to %d, got %d", int64(limiter.MaxCount), *s.burst)
		}
		rate.Burst = *s.burst
	}
	if s.hasName {
		return rate, routelimit.CheckName(s.name)
	}
	return rate, nil
}
