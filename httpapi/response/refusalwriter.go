package response

import (
	"log/slog"
	"net/http"
	"sync"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/denial"
)

// This file responds to a client whose request does not reach the application. The
// middleware, /v1/admit and /gateway share it, so that a client gets the same response from each.
//
// For a request that a limit denies, [RefusalWriter.Prepare] sets Retry-After, describes the denial as a
// problem, and renders the policy's own body and headers if it has any. [Refusal.Write] sends the
// result, in their own form for gRPC and Connect calls. [RefusalWriter.Deny] does both, whereas /gateway
// changes the status between the two steps. [RefusalWriter.RefuseInput] answers a request that could not
// be checked.
//
// The caller must set the rate limit headers first.

// RefusalWriter writes refusals. It is safe for concurrent use, and must not be copied or modified after
// first use.
type RefusalWriter struct {
	Headers *HeaderWriter
	CORS    *Origins // may be nil
	// Policies returns the policies in force, which may have their own denials.
	Policies func() *policy.Set
	// Denied, if not nil, writes the status and the body for Deny.
	Denied http.Handler
	Log    *slog.Logger

	custom        policy.SetCache[map[string]*denial.Response]
	misuseLogged  sync.Once
	invalidLogged logsample.Sampler[struct{}]
}

// Deny responds to a denied request. The rate limit headers are already set.
func (f *RefusalWriter) Deny(w http.ResponseWriter, r *http.Request, d *policy.Decision, limits []Limit) {
	if f.answerPreflight(w, r) {
		return
	}
	response := f.Prepare(w.Header(), r, RequestLine{r.Method, r.URL.EscapedPath()}, d, limits)
	if f.Denied != nil {
		f.Denied.ServeHTTP(w, r)
		return
	}
	response.Write(toCaller(w, r), r)
}

// Refuse answers a request that does not reach the handler, although no limit denied it.
func (f *RefusalWriter) Refuse(w http.ResponseWriter, r *http.Request, p *Problem) {
	if !f.answerPreflight(w, r) {
		WriteRefusalProblem(toCaller(w, r), r, p)
	}
}

// answerPreflight sets the CORS headers of a refusal. If they approve a
// preflight, it sends them with status 204 and reports true.
func (f *RefusalWriter) answerPreflight(w http.ResponseWriter, r *http.Request) bool {
	if !f.CORS.Refuse(w.Header(), r.Method, r.Header) {
		return false
	}
	w.Header()["Cache-Control"] = httpsyntax.NoStore
	w.WriteHeader(http.StatusNoContent)
	return true
}

// ReportMisuse responds with 500 because the middleware is misconfigured, and logs the first
// occurrence. Admitting the request would silently disable the limit.
func (f *RefusalWriter) ReportMisuse(w http.ResponseWriter, r *http.Request, misuse string) {
	f.misuseLogged.Do(func() {
		f.Log.ErrorContext(r.Context(), "the rate limit middleware answers with 500 until its use is mended", "fault", misuse)
	})
	f.Refuse(w, r, NewProblem(http.StatusInternalServerError, misuse))
}
