package httpapi

import (
	"cmp"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
)

// Option configures a [Middleware], a [Limit] or a [Limiter].
type Option func(*settings)

// settings are the options of one middleware.
type settings struct {
	hasPolicy  bool // WithPolicy was given
	policy     string
	hasAddress bool // WithClientAddress was given
	address    *request.ClientAddress
	proxiesErr error
	attr       func(r *http.Request, name string) string
	cost       func(*http.Request) int64
	after      CostAfter
	noEstimate bool // WithoutEstimate was given
	skip       func(*http.Request) bool
	denied     http.Handler
	cors       *response.Origins
	corsErr    error
	mode       *policy.Unreachable
	wait       time.Duration // for a slot
	fields     Fields
	hasLog     bool // WithLogger was given
	log        *slog.Logger
	readers    requestReaders
	costs      namedCosts
	limit      limitSettings
}

// newSettings applies opts to the defaults.
func newSettings(opts []Option) settings {
	s := settings{
		address: request.DefaultClientAddress,
		fields:  Fields{Dialects: []Dialect{IETF12, Legacy}},
		log:     slog.New(slog.DiscardHandler),
	}
	for _, opt := range opts {
		if opt != nil {
			opt(&s)
		}
	}
	return s
}

// misuse describes the first invalid setting, or returns "".
func (s *settings) misuse() string {
	switch {
	case s.limit.misplaced():
		return "WithApplication, WithKey, WithName, WithRoute, WithRate and WithBurst are options of Limit: a Middleware takes those from its policies"
	case s.limit.accepted && s.hasPolicy:
		return "WithPolicy cannot be combined with a rate; use httpapi.Middleware for policies"
	case s.proxiesErr != nil:
		return "invalid WithTrustedProxies: " + s.proxiesErr.Error()
	case s.hasPolicy && s.policy == "":
		return "WithPolicy must name a policy; without it every policy applies that matches"
	case s.noEstimate && s.after == nil && !s.costs.reported:
		return "WithoutEstimate goes with WithCostAfter; without that nothing would ever be charged. With WithCostsAfter, give a cost of 0 in WithCosts instead"
	case s.hasAddress && s.address == nil:
		return "WithClientAddress needs the result of NewClientAddress; was its error looked at?"
	}
	if s.corsErr != nil {
		return "WithCORS: " + s.corsErr.Error()
	}
	if s.wait < 0 {
		return "WithConcurrency needs the time that a request may wait, which is not negative"
	}
	if s.mode != nil {
		if _, known := policy.ParseUnreachable(s.mode.String()); !known {
			return "WithFailureMode needs policy.Local, policy.Share, policy.Allow or policy.Deny"
		}
	}
	if err := s.fields.Validate(); err != nil {
		return err.Error()
	}
	return s.readers.misuse()
}

// WithPolicy applies only the named policy, whether or not it matches the request. Its
// exemptions still hold. By default, every matching policy applies.
func WithPolicy(name string) Option {
	return func(s *settings) {
		s.hasPolicy = true
		s.policy = name
	}
}

// WithClientAddress uses a to find the client's address. Without it, the middleware uses the
// ClientAddress of its key if that has one. Otherwise it uses the address of the connection, or
// X-Forwarded-For if the request comes from a proxy on the same host.
func WithClientAddress(a *ClientAddress) Option {
	return func(s *settings) {
		s.hasAddress = true
		s.address = a
	}
}

// WithTrustedProxies takes the client's address from X-Forwarded-For if the request comes from one
// of the given addresses or CIDRs, such as 10.0.0.0/8. It is shorthand for [WithClientAddress].
//
// The list replaces the default, which is to trust a proxy on the same host. [NoProxies] trusts none.
// Blank entries are ignored, so the list can come from splitting an optional setting. An empty list
// changes nothing.
func WithTrustedProxies(proxies ...string) Option {
	var listed []string
	for _, proxy := range proxies {
		if proxy = strings.TrimSpace(proxy); proxy != "" {
			listed = append(listed, proxy)
		}
	}
	if len(listed) == 0 {
		return func(*settings) {}
	}
	address, err := NewClientAddress(ClientAddressOptions{TrustedProxies: listed})
	return func(s *settings) {
		s.hasAddress = true
		s.address = address
		s.proxiesErr = err
	}
}

// WithAttributes supplies the values of attr:NAME in policies, such as the plan of the
// authenticated user. attr returns "" if the request has no such attribute. It must be safe
// for concurrent use. Nil: requests have no attributes.
func WithAttributes(attr func(r *http.Request, name string) string) Option {
	return func(s *settings) { s.attr = attr }
}

// WithCost charges each request what cost returns instead of the policy's cost. At cost 0 the
// request passes unchecked and gets no rate limit headers. A negative cost is a programming
// error and is answered with 500. cost must be safe for concurrent use and should not read the
// body. Nil: the policy's default.
func WithCost(cost func(*http.Request) int64) Option {
	return func(s *settings) { s.cost = cost }
}

// WithCostAfter charges each request what cost returns after the handler has finished. The
// cost charged before the handler, from the policy or [WithCost], is an estimate. The
// difference is then refunded, or charged even if it exceeds the limits. For example, to count
// only failures:
//
//	httpapi.WithCostAfter(func(status int, _ http.Header, _ int64, _ time.Duration) int64 {
//		if status >= 400 {
//			return 1
//		}
//		return 0
//	})
//
// The limit's remaining units then also bound the attempts in progress. All applicable
// policies are charged the same cost, so select one with [WithPolicy] and give the others
// their own middleware.
//
// A request that is admitted but not served, because its delay outlasts its context, costs
// nothing. If the handler panics before it has sent a status, the status is 500. A negative
// cost is a programming error: it is logged, and the estimate stays charged.
//
// The node must have SettleSoon. The handler's ResponseWriter implements http.Flusher,
// io.ReaderFrom, Unwrap for http.ResponseController, and http.Hijacker if the server's does.
// Bytes sent over a hijacked connection are not counted. cost must be safe for concurrent use.
// Nil: costs are known in advance.
func WithCostAfter(cost CostAfter) Option {
	return func(s *settings) { s.after = cost }
}

// WithoutEstimate charges nothing until [WithCostAfter] or [ReportCost] does. A request is
// admitted if its estimate would be, so any number of concurrent requests can pass and leave
// the limit in debt.
func WithoutEstimate() Option {
	return func(s *settings) { s.noEstimate = true }
}

// WithSkip lets a request pass unchecked if skip returns true, for example for health checks.
// skip must be safe for concurrent use. Nil: no request is skipped.
func WithSkip(skip func(*http.Request) bool) Option {
	return func(s *settings) { s.skip = skip }
}

// WithDenied makes h respond to denied requests, including gRPC calls, in place of the problem
// or the policy's own body. The rate limit headers, Retry-After, Cache-Control, the policy's
// own headers and those of [WithCORS] are already set. h chooses the status, and can get the
// decision from [DecisionFrom]. Nil: the default response.
func WithDenied(h http.Handler) Option {
	return func(s *settings) { s.denied = h }
}

// WithCORS lets scripts of the given origins, such as https://app.example.com,
// read denials and the rate limit headers, also of requests with credentials.
// "*" stands for every other origin, without credentials.
//
// It does not replace the application's own CORS layer, which may be outside or
// inside the middleware and alone decides who reads an admitted response.
//
// A denied preflight gets 204 and does not reach the handler. The browser then
// sends the request itself, which is decided as usual, so name only origins that
// may call the application. For "*" this applies to GET, HEAD and POST only.
//
// For these origins the handler gets a wrapped ResponseWriter, as described at
// [WithCostAfter]. Each of several nested middlewares needs the option.
func WithCORS(origins ...string) Option {
	c, err := response.NewOrigins(origins)
	return func(s *settings) {
		s.cors = c
		s.corsErr = err
	}
}

// WithFailureMode overrides the policies' failure mode, which decides while a key's owner is
// unreachable.
func WithFailureMode(mode policy.Unreachable) Option {
	return func(s *settings) { s.mode = &mode }
}

// WithConcurrency lets a request wait up to the given time for a slot of a concurrency limit.
// Requests that wait on one node with the same policies and keys are served in order, and a
// canceled request gives up its place. 0: requests are denied at once.
//
// Concurrency limits apply with or without this option. A request holds its slots until its
// handler returns or panics, and the node renews them meanwhile. If they are lost because the
// owner was unreachable for longer than the limit's ttl, the handler keeps running. A handler
// that hijacks its connection releases the slots when it returns.
func WithConcurrency(wait time.Duration) Option {
	return func(s *settings) { s.wait = wait }
}

// WithDialects selects the rate limit headers. The default is IETF12 and Legacy. With [None],
// only Retry-After is sent, on denials.
func WithDialects(dialects ...Dialect) Option {
	return func(s *settings) { s.fields.Dialects = dialects }
}

// WithRetryAfterDate writes Retry-After as a date instead of seconds.
func WithRetryAfterDate() Option {
	return func(s *settings) { s.fields.RetryAfterDate = true }
}

// WithJitter lengthens Retry-After by a random fraction, up to the given one, which is from 0
// to MaxJitter. It keeps clients that were denied together from returning together.
func WithJitter(fraction float64) Option {
	return func(s *settings) { s.fields.Jitter = fraction }
}

// WithLogger logs the first occurrence of a misconfiguration to log, and why an attribute is
// invalid at most every ten seconds. Keys and denials are never logged, and the node logs outages
// itself. Nil: a [Limit] uses the node's logger, or else [slog.Default]. So does a [Middleware], but
// only to warn of requests with neither a key nor an address.
func WithLogger(log *slog.Logger) Option {
	return func(s *settings) {
		if log != nil {
			s.hasLog = true
			s.log = log
		}
	}
}

// newResponder returns the responder of a middleware or a Limiter.
func (s *settings) newResponder(node Checker) *response.Responder {
	policies := func() *policy.Set {
		// An inline limit must not get the denial of a policy with the same name.
		if s.limit.accepted {
			return noPolicies
		}
		return cmp.Or(node.Policies(), noPolicies)
	}
	return &response.Responder{Headers: response.NewHeaderWriter(s.fields), CORS: s.cors, Policies: policies, Denied: s.denied, Log: s.log}
}

var noPolicies = new(policy.Set)
