package httpapi

import "net/http"

// limitSettings are the options that only [Limit] takes.
type limitSettings struct {
	accepted bool // they were given to Limit
	key      *Key
	hasName  bool // WithName was given
	name     string
	route    func(*http.Request) string
}

// misplaced reports whether any of them was given to another function, which would ignore it.
func (s *limitSettings) misplaced() bool {
	given := s.key != nil || s.hasName || s.route != nil
	return given && !s.accepted
}

// WithKey makes a [Limit] count requests by key. Those that lack it are still counted by address.
func WithKey(key Key) Option {
	return func(s *settings) { s.limit.key = &key }
}

// WithName names the counters of a [Limit], in 1 to 1,024 bytes. Limits with the same name, period
// and key share a counter, on any route and in any program that uses the same cluster. The name
// appears in the rate limit headers.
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
