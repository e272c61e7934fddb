package httpapi

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"strings"
	"sync"

	"github.com/murmurate/murmurate/internal/web/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Checker decides for a [Middleware]. It is safe for concurrent use. A
// *murmurate.Node is one, and so is a *client.Client.
type Checker interface {
	// Check decides one request. An error that is policy.ErrInput means that
	// nothing was decided or charged. With any other error the decision has
	// been made by the failure mode.
	Check(ctx context.Context, r policy.Request) (policy.Decision, error)
	// Policies returns the policies in force.
	Policies() *policy.Set
}

// Acquirer is a [Checker] of policies with concurrency limits. A
// *murmurate.Node is one.
type Acquirer interface {
	// Acquire decides one request, and if it is admitted returns the lease of
	// its slots, which it renews until that is released. The errors are those
	// of Check.
	Acquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error)
	// WaitAcquire is Acquire for a request that would rather wait, until ctx
	// ends or waiting does not help. The lease is nil exactly if there is an
	// error.
	WaitAcquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error)
}

// admitter is a [Checker] whose Policies may be out of date, such as a *client.Client.
// It finds out itself whether a request needs a lease.
type admitter interface {
	Admit(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error)
}

// Middleware limits the requests to a handler, told apart by key. It goes
// around any [http.Handler], a whole router or one of its routes.
//
// Every policy of node that matches the request applies, or the one of
// [WithPolicy]. They see its method, host, path, query, header and cookies;
// its address with [WithClientAddress], and with [WithAttributes] what the
// application knows of it. key is that of the policies that have none of their
// own; a policy that says what it keys by goes by that. An admitted
// request reaches the handler with the RateLimit fields already set, in the
// turn that a leaky bucket gives it, and with the decision in its context
// ([DecisionFrom]). The ResponseWriter is the server's own (but for
// [WithCostAfter] and [WithCORS]), so hijacking, flushing and HTTP/2 work as without the
// middleware. The body is read only for body:FIELD ([WithBodyLimit]).
// A denied request does not reach the handler: it is answered with
// Retry-After and a problem (RFC 9457), with the status of the policy that
// denies, 429 unless it says otherwise, or 503 where the failure mode is to
// deny. A request that no policy applies to, or that is exempt, passes without
// RateLimit fields.
//
// A policy can replace the problem with its own body and headers; see
// [policy.Denial]. gRPC and gRPC-Web calls get status 200 and the gRPC status
// RESOURCE_EXHAUSTED, or UNAVAILABLE if the limiter could not decide.
//
// With several policies a request is charged by all or by none. The one with
// the longest wait supplies the denial.
//
// Where a policy that applies has a concurrency limit, a request has a slot of
// it from before its handler begins until it has returned, or panicked; see
// [WithConcurrency]. node must be an [Acquirer] then.
//
// Where middlewares are nested, the fields tell of the limits of all of
// them, once. A middleware that is put together wrongly, such as for a policy
// that does not exist, answers every request with 500 and says what to change.
func Middleware(node Checker, key Key, opts ...Option) func(http.Handler) http.Handler {
	g := newGate(node, key, opts)
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if next == nil {
				g.misused(w, r, "the middleware goes around a handler, and this one is nil")
				return
			}
			g.serve(w, r, next)
		})
	}
}

// gate is a middleware before it has a handler.
type gate struct {
	settings
	node     Checker
	acquirer Acquirer // nil if node is none
	admitter admitter // likewise
	key      Key
	writer   *fieldWriter
	denier   *denier
	fault    string // why no request can be decided
	logged   sync.Once

	leakyBuckets setCache[bool] // whether the policies have any

	settler  Settler   // nil without costs that are known afterwards
	negative sync.Once // such a cost was logged
}

const nilNodeMessage = "the node is nil; was the error of murmurate.Start looked at?"

func newGate(node Checker, key Key, opts []Option) *gate {
	g := &gate{settings: newSettings(opts), node: node, key: key}
	g.acquirer, _ = node.(Acquirer)
	g.admitter, _ = node.(admitter)
	switch fault := g.settings.fault(); {
	case missing(node):
		g.fault = nilNodeMessage
	case key.check() != "":
		g.fault = key.check()
	case fault != "":
		g.fault = fault
	default:
		g.fault = g.costs.fault(&g.settings, node)
	}
	if g.after != nil {
		var settles bool
		if g.settler, settles = node.(Settler); !settles && g.fault == "" {
			g.fault = "WithCostAfter needs a node with SettleSoon, such as a *murmurate.Node"
		}
	}
	if g.fault == "" && g.address == nil && g.policies().Uses(policy.KeyIP) {
		g.log.Warn("a policy uses the client's address, but this middleware has no WithClientAddress: all clients share one ip key, and no cidr matches")
	}
	g.writer = newFieldWriter(g.fields, g.policies)
	g.denier = newDenier(g.writer, g.cors, g.policies)
	return g
}

// policies are those in force, never nil.
func (g *gate) policies() *policy.Set {
	if set := g.node.Policies(); set != nil {
		return set
	}
	return new(policy.Set)
}

// missing reports whether v is nil or holds a nil pointer, which is what
// remains of a constructor whose error nobody looked at.
func missing(v any) bool {
	pointer := reflect.ValueOf(v)
	return v == nil || pointer.Kind() == reflect.Pointer && pointer.IsNil()
}

// visit is the memory of one request, in one allocation. The handler may keep it, so it
// is never reused.
type visit struct {
	attributes requestAttributes
	passedOn   http.Request // the request with the decision in its context
}

func (g *gate) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if g.skip != nil && g.skip(r) {
		next.ServeHTTP(w, r)
		return
	}
	if g.fault != "" {
		g.misused(w, r, g.fault)
		return
	}
	v := &visit{attributes: requestAttributes{request: r, address: g.address, attr: g.attr, readers: g.readers}}
	check := policy.Request{
		Policy:        g.policy,
		Attributes:    &v.attributes,
		OnUnreachable: g.mode,
		Receipt:       g.after != nil,
		Peek:          g.after != nil && g.look,
	}
	check.DefaultKey, check.FormerKey = g.key.spellings(&v.attributes)
	if g.cost != nil {
		check.Cost = g.cost(r)
		switch {
		case check.Cost < 0:
			g.misused(w, r, "the function of WithCost returned a negative cost; 0 is free")
			return
		case check.Cost == 0:
			next.ServeHTTP(w, r)
			return
		}
	}
	if fault := g.costs.add(&check, r); fault != "" {
		g.misused(w, r, fault)
		return
	}
	lease, d, err := g.decide(r.Context(), check)
	if lease != nil {
		defer func() { _ = lease.Release(r.Context()) }() // the node tries again
	}
	if fault := afterReading(w, check.Attributes); fault != "" {
		g.misused(w, r, fault)
		return
	}
	switch input, ok := errors.AsType[*policy.InputError](err); {
	case ok && input.Token:
		if !g.answerPreflight(w, r) {
			refuseToken(toCaller(w, r), r, input)
		}
		return
	case ok && input.MissingKey:
		g.refuse(w, r, newProblem(http.StatusBadRequest, input.Detail))
		return
	case ok && strings.HasPrefix(input.Field, "attributes."):
		g.refuse(w, r, newProblem(http.StatusBadRequest, input.Field+" is not a valid number for the rate limit policy"))
		return
	case ok && input == wire.ErrTooLarge:
		g.refuse(w, r, newProblem(http.StatusRequestEntityTooLarge, "the parts of the request that rate limits depend on are too large"))
		return
	case err != nil:
		g.misused(w, r, misuseOf(err))
		return
	}
	g.answer(w, v, next, &d)
}

// answer lets the request through, or not.
func (g *gate) answer(w http.ResponseWriter, v *visit, next http.Handler, d *policy.Decision) {
	r := v.attributes.request
	ctx := &decisionContext{r.Context(), *d}
	outer, nested := DecisionFrom(r.Context())
	if nested {
		ctx.decision = both(&outer, d)
	}
	var room [usualLimits]limitFields
	limits := shownLimits(room[:0], &outer, d)
	g.writer.writeLimits(w.Header(), d.Policy, limits)
	v.passedOn = *r.WithContext(ctx)
	r = &v.passedOn
	behind := late(r.Context(), d.Delay)
	switch {
	case !d.Allowed:
		g.deny(w, r, d, limits)
	case !d.Source.Whole() && d.Source != limiter.SourceNone && hasEnded(r.Context()):
		// To leave, or to bring too little time, must not open the limiter.
		g.unserved(d)
		g.refuse(w, r, newProblem(http.StatusServiceUnavailable, "the time given to this request ended before the limiter could decide"))
	case !turnComes(r.Context(), d.Delay):
		g.unserved(d)
		g.writer.writeWait(w.Header(), behind)
		g.refuse(w, r, newProblem(http.StatusServiceUnavailable, "the time given to this request ends before its turn comes; send fewer at once"))
	default:
		if r.MultipartForm == nil {
			defer removeUploads(r)
		}
		if len(limits) > 0 && g.cors.admit(w.Header(), r.Header) {
			next = keepExposed(next)
		}
		if d.Receipt != "" {
			g.serveAndSettle(w, r, next, d.Receipt)
		} else {
			next.ServeHTTP(w, r)
		}
	}
}

// removeUploads deletes the temporary files of a multipart form that the handler has parsed.
// net/http does so only for its own request, and the handler got a copy.
func removeUploads(r *http.Request) {
	if r.MultipartForm != nil {
		_ = r.MultipartForm.RemoveAll() // as net/http, which has nobody to tell
	}
}

// both is the decision of two middlewares, of which one may have had nothing
// to limit.
func both(outer, inner *policy.Decision) policy.Decision {
	switch {
	case inner.Source == limiter.SourceNone:
		return *outer
	case outer.Source == limiter.SourceNone:
		return *inner
	}
	return policy.Combine(*outer, *inner)
}
