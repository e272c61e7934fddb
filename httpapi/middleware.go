package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"reflect"

	"github.com/murmurate/murmurate/httpapi/internal/middleware"
	"github.com/murmurate/murmurate/policy"
)

// Checker decides requests for a [Middleware]. It must be safe for concurrent use.
// *murmurate.Node and *client.Client implement it.
type Checker interface {
	// Check decides one request. If the error is policy.ErrInput, nothing was decided or
	// charged. With any other error, the failure mode made the decision.
	Check(ctx context.Context, r policy.Request) (policy.Decision, error)
	// Policies returns the policies in force.
	Policies() *policy.Set
}

// Middleware returns middleware that rate-limits requests. It can wrap any [http.Handler],
// such as a whole router or one of its routes.
//
// Every policy of node that matches the request applies, or only the one named by
// [WithPolicy]. Policies see the request's method, host, path, query, headers, cookies and
// address ([WithTrustedProxies]). [WithAttributes] adds the application's own attributes.
// key is used for policies that do not define their own.
//
// An admitted request reaches the handler after any delay that a leaky bucket imposes, with
// the rate limit headers set and the decision in its context ([DecisionFrom]). If the handler
// adds rate limit headers of its own, as a proxy does, the response gets the tighter figures. For that
// the ResponseWriter is wrapped, but hijacking, flushing and HTTP/2 work as usual.
// The body is read only for body:FIELD ([WithBodyLimit]). A
// request that is exempt, or that no policy applies to, passes without rate limit headers.
//
// A denied request does not reach the handler. It gets Retry-After and a problem (RFC 9457).
// The status is that of the denying policy, 429 by default, or 503 if the limiter could not
// decide and the failure mode is deny.
//
// A policy can replace the problem with its own body and headers; see
// [policy.Denial]. gRPC, gRPC-Web and Connect calls get the code
// RESOURCE_EXHAUSTED, or UNAVAILABLE if the limiter could not decide.
//
// If several policies apply, a request is charged to all of them or to none. The one with the
// longest wait supplies the denial.
//
// If a concurrency limit applies, the request holds a slot until its handler returns or
// panics; see [WithConcurrency]. node must then have Acquire and WaitAcquire.
//
// If middlewares are nested, the headers report each of their limits once. Those with the same
// node also charge each policy and key once, at the highest of their costs.
//
// The middleware logs a warning the first time that it counts a request with neither a key nor an
// address, because all such requests share one limit; see [WithLogger].
//
// If the environment variable MURMURATE_DISABLED is 1 or true when the middleware is created, it lets
// all requests pass, and logs a warning. That is for test suites and laptops, and also applies to [Limit].
//
// A misconfigured middleware, such as one for a policy that does not exist, responds to every
// request with 500 and a message that says what to change.
func Middleware(node Checker, key Key, opts ...Option) func(http.Handler) http.Handler {
	s := newSettings(opts)
	m := newMiddleware(node, key, &s)
	// A Limit around this handler has the function's name in that of its counter, so the
	// function must not move.
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if next == nil {
				m.Responder.ReportMisuse(w, r, "the middleware goes around a handler, and this one is nil")
				return
			}
			m.Serve(w, r, next, middleware.Inline{})
		})
	}
}

const nilNodeMessage = "the node is nil; was the error of murmurate.Start looked at?"

// newMiddleware validates its arguments. It stores any error in the result's Misuse.
func newMiddleware(node Checker, key Key, s *settings) *middleware.Limiter {
	noteWideProxies(node, s.address, key.ClientAddress())
	return middleware.New(middleware.Config{
		Node:          node,
		Misuse:        middlewareMisuse(node, key, s),
		Log:           s.log,
		Warn:          warnerOf(node, s),
		Skip:          s.skip,
		Policy:        s.policy,
		Inline:        s.limit.accepted,
		Rate:          s.limit.rate,
		FailureMode:   s.mode,
		SlotWait:      s.wait,
		Key:           key,
		Address:       s.addressFor(key),
		Attributes:    s.attr,
		JWT:           s.readers.jwt,
		BodyLimit:     s.readers.bodyLimit,
		Cost:          s.cost,
		Costs:         s.costs.before,
		CostAfter:     s.after,
		CostsAfter:    s.costs.after,
		ReportedCosts: s.costs.reported,
		NoEstimate:    s.noEstimate,
		Responder:     s.newResponder(node),
	})
}

// middlewareMisuse describes the first invalid argument of a middleware, or returns "".
func middlewareMisuse(node Checker, key Key, s *settings) string {
	if isNil(node) {
		return nilNodeMessage
	}
	if misuse := cmp.Or(key.Validate(), s.misuse(), s.costs.misuse(s, node)); misuse != "" {
		return misuse
	}
	if _, settles := node.(middleware.Settler); s.after != nil && !settles {
		return "WithCostAfter needs a node with SettleSoon, such as a *murmurate.Node"
	}
	return ""
}

// isNil reports whether v is nil or holds a nil pointer, as when a constructor's error was
// ignored.
func isNil(v any) bool {
	pointer := reflect.ValueOf(v)
	return v == nil || (pointer.Kind() == reflect.Pointer && pointer.IsNil())
}

// DecisionFrom returns the decision that a [Middleware] stored in a request's context. If
// several policies or middlewares applied, their decisions are combined as by
// [policy.Combine]. ok is false if there is no decision. The caller must not modify it.
func DecisionFrom(ctx context.Context) (d policy.Decision, ok bool) {
	return middleware.DecisionFrom(ctx)
}
