package httpapi

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/web/charged"
	"github.com/murmurate/murmurate/internal/web/cors"
	"github.com/murmurate/murmurate/internal/web/delay"
	"github.com/murmurate/murmurate/internal/web/limitheader"
	"github.com/murmurate/murmurate/internal/web/policyset"
	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/internal/web/refusal"
	"github.com/murmurate/murmurate/internal/web/requestattr"
	"github.com/murmurate/murmurate/limiter"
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

// Acquirer is what a [Checker] must also implement for policies with concurrency limits.
// *murmurate.Node implements it.
type Acquirer interface {
	// Acquire decides one request and, if it is admitted, returns a lease on its slots. It
	// renews the lease until it is released. The errors are those of Check.
	Acquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error)
	// WaitAcquire is like Acquire, but waits until the request is admitted, ctx ends, or
	// waiting cannot help. The lease is nil if and only if there is an error.
	WaitAcquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error)
}

// admitter is a [Checker] whose Policies may be out of date, such as a *client.Client.
// It finds out itself whether a request needs a lease.
type admitter interface {
	Admit(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error)
}

// Middleware returns middleware that rate-limits requests. It can wrap any [http.Handler],
// such as a whole router or one of its routes.
//
// Every policy of node that matches the request applies, or only the one named by
// [WithPolicy]. Policies see the request's method, host, path, query, headers and cookies.
// [WithClientAddress] adds its address, and [WithAttributes] the application's own attributes.
// key is used for policies that do not define their own.
//
// An admitted request reaches the handler after any delay that a leaky bucket imposes, with
// the rate limit headers set and the decision in its context ([DecisionFrom]). The
// ResponseWriter is not wrapped (except for [WithCostAfter] and [WithCORS]), so hijacking,
// flushing and HTTP/2 work as usual. The body is read only for body:FIELD ([WithBodyLimit]). A
// request that is exempt, or that no policy applies to, passes without rate limit headers.
//
// A denied request does not reach the handler. It gets Retry-After and a problem (RFC 9457).
// The status is that of the denying policy, 429 by default, or 503 if the limiter could not
// decide and the failure mode is deny.
//
// A policy can replace the problem with its own body and headers; see
// [policy.Denial]. gRPC and gRPC-Web calls get status 200 and the gRPC status
// RESOURCE_EXHAUSTED, or UNAVAILABLE if the limiter could not decide.
//
// If several policies apply, a request is charged to all of them or to none. The one with the
// longest wait supplies the denial.
//
// If a concurrency limit applies, the request holds a slot until its handler returns or
// panics; see [WithConcurrency]. node must then be an [Acquirer].
//
// If middlewares are nested, the headers report each of their limits once. Those with the same
// node also charge each policy and key once, at the highest of their costs.
//
// A misconfigured middleware, such as one for a policy that does not exist, responds to every
// request with 500 and a message that says what to change.
func Middleware(node Checker, key Key, opts ...Option) func(http.Handler) http.Handler {
	s := newSettings(opts)
	m := newMiddleware(node, key, &s)
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if next == nil {
				m.refusals.ReportMisuse(w, r, "the middleware goes around a handler, and this one is nil")
				return
			}
			m.serve(w, r, next, nil)
		})
	}
}

// middleware holds the configuration and state that the handlers of one Middleware share.
type middleware struct {
	settings
	node     Checker
	acquirer Acquirer // nil if node does not implement it
	admitter admitter // likewise
	key      Key
	headers  *limitheader.Writer
	refusals *refusal.Writer
	misuse   string // the configuration error that fails every request, or ""

	leakyBuckets policyset.Cache[bool] // whether the policies have any

	settler        Settler   // nil without WithCostAfter
	negativeLogged sync.Once // logs the first negative cost
}

const nilNodeMessage = "the node is nil; was the error of murmurate.Start looked at?"

// newMiddleware validates the settings. It stores any error in the misuse field.
func newMiddleware(node Checker, key Key, s *settings) *middleware {
	m := &middleware{settings: *s, node: node, key: key}
	m.acquirer, _ = node.(Acquirer)
	m.admitter, _ = node.(admitter)
	switch misuse := m.settings.misuse(); {
	case isNil(node):
		m.misuse = nilNodeMessage
	case key.internal().Validate() != "":
		m.misuse = key.internal().Validate()
	case misuse != "":
		m.misuse = misuse
	default:
		m.misuse = m.costs.misuse(&m.settings, node)
	}
	if m.after != nil {
		var settles bool
		m.settler, settles = node.(Settler)
		if !settles && m.misuse == "" {
			m.misuse = "WithCostAfter needs a node with SettleSoon, such as a *murmurate.Node"
		}
	}
	if m.misuse == "" && m.address == nil && m.policies().Uses(policy.KeyIP) {
		m.log.Warn("a policy uses the client's address, but this middleware has no WithClientAddress: all clients share one ip key, and no cidr matches")
	}
	m.headers = limitheader.NewWriter(m.fields.internal())
	m.refusals = &refusal.Writer{Headers: m.headers, CORS: m.cors, Policies: m.policies, Denied: m.denied, Log: m.log}
	return m
}

// policies returns the node's current policies, never nil. A [Limit] has none, so that it does not
// get the denial of a policy with the same name.
func (m *middleware) policies() *policy.Set {
	if m.limit.accepted {
		return emptyPolicySet
	}
	if set := m.node.Policies(); set != nil {
		return set
	}
	return emptyPolicySet
}

var emptyPolicySet = new(policy.Set)

// isNil reports whether v is nil or holds a nil pointer, as when a constructor's error was
// ignored.
func isNil(v any) bool {
	pointer := reflect.ValueOf(v)
	return v == nil || (pointer.Kind() == reflect.Pointer && pointer.IsNil())
}

// requestState holds the memory of one request in one allocation. The handler may retain it,
// so it is never reused.
type requestState struct {
	attributes requestattr.Attributes
	context    decisionContext
	request    http.Request // a copy of the request, with that context

	// These fields are for middleware further in.
	middleware *middleware
	charged    charged.Record
	counter    [1]charged.Counter // the memory of charged.Own for a single limit
	handedOn   atomic.Bool
}

// newRequestState returns the state of r before it is decided.
func (m *middleware) newRequestState(r *http.Request) *requestState {
	state := &requestState{middleware: m}
	state.attributes.Request = r
	state.attributes.Address = m.address
	state.attributes.Custom = m.attr
	state.attributes.JWT = m.readers.jwt
	state.attributes.BodyLimit = m.readers.bodyLimit
	state.attributes.Record = &state.charged
	state.context.state = state
	state.charged.Enclosing = m.enclosingCharges(r)
	state.charged.Own = state.counter[:0]
	return state
}

// serve decides r, and then calls next or writes a refusal. If inline is not nil, it applies
// instead of the policies.
func (m *middleware) serve(w http.ResponseWriter, r *http.Request, next http.Handler, inline *limiter.Limit) {
	if m.skip != nil && m.skip(r) {
		next.ServeHTTP(w, r)
		return
	}
	if m.misuse != "" {
		m.refusals.ReportMisuse(w, r, m.misuse)
		return
	}
	state := m.newRequestState(r)
	check := policy.Request{
		Policy:        m.policy,
		Attributes:    &state.attributes,
		OnUnreachable: m.mode,
		Receipt:       m.after != nil,
		Peek:          m.noEstimate,
	}
	check.DefaultKey, check.FormerKey = m.key.internal().Spellings(&state.attributes)
	if inline != nil {
		check.Limit = inline
		check.Isolated = true
		check.Key = check.DefaultKey
	}
	if m.cost != nil {
		check.Cost = m.cost(r)
		switch {
		case check.Cost < 0:
			m.refusals.ReportMisuse(w, r, "the function of WithCost returned a negative cost; 0 is free")
			return
		case check.Cost == 0:
			next.ServeHTTP(w, r)
			return
		}
	}
	if misuse := m.costs.add(&check, r); misuse != "" {
		m.refusals.ReportMisuse(w, r, misuse)
		return
	}
	var d policy.Decision
	lease, err := m.decide(r.Context(), &check, &d)
	if lease != nil {
		defer func() { _ = lease.Release(r.Context()) }() // the node retries after a failure
	}
	if misuse := state.attributes.AfterReading(w); misuse != "" {
		m.refusals.ReportMisuse(w, r, misuse)
		return
	}
	if errors.Is(err, policy.ErrInput) {
		if state.attributes.BodyOverBudget() { // not the client's fault
			w.Header().Set("Retry-After", "1")
			m.refusals.Refuse(w, r, problem.New(http.StatusServiceUnavailable, requestattr.ErrBodyBudget.Error()))
			return
		}
		m.refusals.RefuseInput(w, r, err)
		return
	}
	m.enforce(w, state, next, &d)
}

// enforce sets the rate limit headers and acts on d: it denies the request, or waits for its
// delay and calls next.
func (m *middleware) enforce(w http.ResponseWriter, state *requestState, next http.Handler, d *policy.Decision) {
	r := state.attributes.Request
	ctx := &state.context
	ctx.Context = r.Context()
	var room [limitheader.UsualLimits]limitheader.Limit
	var limits []limitheader.Limit
	if outer, nested := r.Context().Value(decisionKey{}).(*policy.Decision); nested {
		ctx.decision = combineNested(outer, d)
		limits = limitheader.Merge(room[:0], outer, d)
	} else {
		ctx.decision = *d
		limits = limitheader.Merge(room[:0], d)
	}
	m.headers.WriteLimits(w.Header(), limits)
	state.request = *r.WithContext(m.withReport(ctx))
	r = &state.request
	tooLate := delay.PastDeadline(r.Context(), d.Delay)
	switch {
	case !d.Allowed:
		m.refusals.Deny(w, r, d, limits)
	case (!d.Source.Whole() || m.costs.reported) && d.Source != limiter.SourceNone && hasEnded(r.Context()):
		// A client must not bypass the limit by disconnecting or by setting a short deadline.
		// Nor does it owe an estimate for work that has not begun.
		m.refund(d)
		m.refusals.Refuse(w, r, problem.New(http.StatusServiceUnavailable, "the time given to this request ended before the limiter could decide"))
	case !delay.Sleep(r.Context(), d.Delay):
		m.refund(d)
		m.headers.WriteWait(w.Header(), tooLate)
		refusal.DiscourageRetry(w.Header(), int64(tooLate.Seconds()))
		m.refusals.Refuse(w, r, problem.New(http.StatusServiceUnavailable, "the time given to this request ends before its turn comes; send fewer at once"))
	default:
		if r.MultipartForm == nil {
			defer removeUploads(r)
		}
		if len(limits) > 0 && m.cors.Admit(w.Header(), r.Header) {
			next = cors.KeepExposed(next)
		}
		if d.Receipt != "" {
			m.serveAndSettle(w, r, next, d.Receipt)
		} else {
			next.ServeHTTP(w, r)
		}
	}
}

// removeUploads deletes the temporary files of a multipart form that the handler has parsed.
// net/http does so only for its own request, and the handler got a copy.
func removeUploads(r *http.Request) {
	if r.MultipartForm != nil {
		_ = r.MultipartForm.RemoveAll() // net/http ignores this error too
	}
}

// hasEnded reports whether ctx is canceled or past its deadline. A check that ends at
// the deadline can return before ctx has an error.
func hasEnded(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || (limited && !time.Now().Before(deadline))
}
