package middleware

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// requestState holds the memory of one request in one allocation. The handler may retain it,
// so it is never reused.
type requestState struct {
	attributes request.Attributes
	context    decisionContext
	request    http.Request // a copy of the request, with that context
	keeper     keeper

	// These fields are for middleware further in.
	middleware *Limiter
	passed     routescope.Passed
	charged    policy.ChargeRecord
	counter    [1]policy.ChargedCounter // the memory of charged.Own for a single limit
	handedOn   atomic.Bool
}

// newRequestState returns the state of r before it is decided.
func (m *Limiter) newRequestState(r *http.Request) *requestState {
	state := &requestState{middleware: m}
	state.attributes.Request = r
	state.attributes.Address = m.Address
	state.attributes.Custom = m.Attributes
	state.attributes.JWT = m.JWT
	state.attributes.BodyLimit = m.BodyLimit
	state.attributes.Record = &state.charged
	state.context.state = state
	state.charged.Enclosing = m.enclosingCharges(r)
	state.charged.Own = state.counter[:0]
	return state
}

// Inline is what a one-line limit adds to a request. It is zero if the policies apply.
type Inline struct {
	// Limit applies instead of the policies.
	Limit *routelimit.Limit
	// Passed goes into the handler's context, unless it is zero.
	Passed routescope.Passed
}

// Serve decides r, and then calls next or writes a refusal.
func (m *Limiter) Serve(w http.ResponseWriter, r *http.Request, next http.Handler, inline Inline) {
	if r.MultipartForm == nil {
		// A function of the application, such as that of a key, may parse the form. net/http would not
		// delete its files if r is another middleware's copy.
		defer removeUploads(r)
	}
	if m.Skip != nil && m.Skip(r) {
		serveUnchecked(w, r, next, inline.Passed)
		return
	}
	if m.Misuse != "" {
		m.Responder.ReportMisuse(w, r, m.Misuse)
		return
	}
	if m.disabled {
		m.Warn(routescope.DisabledWarning)
		serveUnchecked(w, r, next, inline.Passed)
		return
	}
	state := m.newRequestState(r)
	state.passed = inline.Passed
	if m.Address == request.DefaultClientAddress { // an option wins over the router's setting
		state.attributes.Router, _ = w.(request.Router)
	}
	check := policy.Request{
		Policy:        m.Policy,
		Attributes:    &state.attributes,
		OnUnreachable: m.FailureMode,
		Receipt:       m.CostAfter != nil,
		Peek:          m.NoEstimate,
	}
	check.DefaultKey, check.FormerKey = m.Key.Spellings(&state.attributes)
	if inline.Limit != nil {
		limit, err := m.limitFor(r, inline.Limit)
		if err != nil {
			m.Responder.ReportMisuse(w, r, "the function of WithRate returned an invalid "+err.Error())
			return
		}
		limit.ApplyTo(&check)
		check.Key = check.DefaultKey
	}
	if m.Cost != nil {
		check.Cost = m.Cost(r)
		switch {
		case check.Cost < 0:
			m.Responder.ReportMisuse(w, r, "the function of WithCost returned a negative cost; 0 is free")
			return
		case check.Cost == 0:
			serveUnchecked(w, r, next, inline.Passed)
			return
		}
	}
	if misuse := m.addCosts(&check, r); misuse != "" {
		m.Responder.ReportMisuse(w, r, misuse)
		return
	}
	var d policy.Decision
	lease, err := m.decide(r.Context(), &check, &d)
	if lease != nil {
		defer func() { _ = lease.Release(r.Context()) }() // the node retries after a failure
	}
	if misuse := state.attributes.AfterReading(w); misuse != "" {
		m.Responder.ReportMisuse(w, r, misuse)
		return
	}
	if errors.Is(err, policy.ErrInput) {
		if state.attributes.BodyOverBudget() { // not the client's fault
			w.Header().Set("Retry-After", "1")
			m.Responder.Refuse(w, r, response.NewProblem(http.StatusServiceUnavailable, request.ErrBodyBudget.Error()))
			return
		}
		m.Responder.RefuseInput(w, r, err)
		return
	}
	m.warnOfProxies(&state.attributes)
	m.warnIfUnidentified(&check, &state.attributes, d.Allowed)
	m.enforce(w, state, next, &d)
}

// serveUnchecked calls next for a request that is not limited.
func serveUnchecked(w http.ResponseWriter, r *http.Request, next http.Handler, passed routescope.Passed) {
	if passed.IsZero() {
		next.ServeHTTP(w, r)
		return
	}
	ctx := context.WithValue(r.Context(), routescope.PassedKey{}, new(passed))
	inner := r.WithContext(ctx)
	defer finishCopy(r, inner)
	next.ServeHTTP(w, inner)
}

// limitFor returns the inline limit of r, which is usual unless Rate chooses another rate.
func (m *Limiter) limitFor(r *http.Request, usual *routelimit.Limit) (*routelimit.Limit, error) {
	if m.Rate == nil {
		return usual, nil
	}
	rate := m.Rate(r)
	if rate == "" {
		return usual, nil
	}
	return m.computedLimits.WithRate(usual, rate)
}

// Deny answers a request with a denial that the application has got itself. r may have passed middleware.
func Deny(responder *response.Responder, w http.ResponseWriter, r *http.Request, d *policy.Decision) {
	answer, _ := setHeaders(responder, w, r, d)
	r = r.WithContext(context.WithValue(r.Context(), decisionKey{}, d)) // for the handler of WithDenied
	responder.Deny(w, r, &answer)
}

// setHeaders sets the headers for d and for the decision of enclosing middleware, which it returns if there is one.
func setHeaders(responder *response.Responder, w http.ResponseWriter, r *http.Request, d *policy.Decision) (_ response.Answer, enclosing *policy.Decision) {
	enclosing, _ = r.Context().Value(decisionKey{}).(*policy.Decision)
	answer := responder.SetHeaders(w.Header(), r, d, enclosing, nil)
	replaceEnclosing(r.Context(), w.Header(), answer.Written)
	return answer, enclosing
}

// enforce sets the rate limit headers and acts on d: it denies the request, or waits for its
// delay and calls next.
func (m *Limiter) enforce(w http.ResponseWriter, state *requestState, next http.Handler, d *policy.Decision) {
	r := state.attributes.Request
	ctx := &state.context
	ctx.Context = r.Context()
	answer, enclosing := setHeaders(m.Responder, w, r, d)
	if enclosing != nil {
		ctx.decision = combineNested(enclosing, d)
	} else {
		ctx.decision = *d
	}
	state.request = *r.WithContext(m.withReport(ctx))
	r = &state.request
	tooLate := sched.PastDeadline(r.Context(), d.Delay)
	switch {
	case !d.Allowed:
		m.Responder.Deny(w, r, &answer)
	case (!d.Source.Whole() || m.ReportedCosts) && d.Source != limiter.SourceNone && hasEnded(r.Context()):
		// A client must not bypass the limit by disconnecting or by setting a short deadline.
		// Nor does it owe an estimate for work that has not begun.
		m.refund(d)
		m.Responder.Refuse(w, r, response.NewProblem(http.StatusServiceUnavailable, "the time given to this request ended before the limiter could decide"))
	case !sched.Sleep(r.Context(), d.Delay):
		m.refund(d)
		m.Responder.Headers.WriteWait(w.Header(), tooLate)
		response.DiscourageRetry(w.Header(), int64(tooLate.Seconds()))
		m.Responder.Refuse(w, r, response.NewProblem(http.StatusServiceUnavailable, "the time given to this request ends before its turn comes; send fewer at once"))
	default:
		defer finishCopy(state.attributes.Request, r)
		if answer.Exposed {
			next = response.KeepExposed(next)
		}
		w = state.keeper.watch(w, answer.Written)
		defer state.keeper.finish()
		if d.Receipt != "" {
			m.serveAndSettle(w, r, next, d.Receipt)
		} else {
			next.ServeHTTP(w, r)
		}
	}
}

// hasEnded reports whether ctx is canceled or past its deadline. A check that ends at
// the deadline can return before ctx has an error.
func hasEnded(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || (limited && !time.Now().Before(deadline))
}

// finishCopy makes up for having given the handler a copy of the original request.
func finishCopy(original, handled *http.Request) {
	// net/http deletes the temporary files of a form only for its own request.
	if original.MultipartForm == nil {
		removeUploads(handled)
	}
	// Middleware for metrics and traces reads the pattern that a router further in has set.
	if original.Pattern != handled.Pattern {
		original.Pattern = handled.Pattern
	}
}

// removeUploads deletes the temporary files of r's form, if that has been parsed.
func removeUploads(r *http.Request) {
	if r.MultipartForm != nil {
		_ = r.MultipartForm.RemoveAll() // net/http ignores this error too
	}
}
