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

// Responder turns decisions into responses. The middleware, /v1/admit and /gateway share it, so that
// a client gets the same response from each. It is safe for concurrent use, and must not be copied or
// modified after first use.
type Responder struct {
	Headers *HeaderWriter
	CORS    *Origins // may be nil
	// Policies returns the policies in force, which may have their own denials.
	Policies func() *policy.Set
	// Denied, if not nil, writes the status and the body of a denial.
	Denied http.Handler
	Log    *slog.Logger

	custom        policy.SetCache[map[string]*denial.Response]
	misuseLogged  sync.Once
	invalidLogged logsample.Sampler[struct{}]
}

// Answer is what remains to be done once [Responder.SetHeaders] has returned.
type Answer struct {
	// Written has the rate limit headers that were set.
	Written Written
	// Exposed is set if the request is admitted, and its CORS headers let a script read those.
	Exposed bool
	// Refusal is the status and body of a denial.
	Refusal Refusal

	// approvedPreflight is set for a denied preflight that CORS approves. It gets 204, so that the
	// browser sends the request itself, whose denial the script can then read.
	approvedPreflight bool
}

// SetHeaders sets in h all the headers that follow from a decision about r: those of the rate limits,
// those of CORS, and for a denial Retry-After and the policy's own. The caller then passes an admitted
// request on, and a denied one to [Responder.Deny].
//
// enclosing is the decision of middleware further out, whose limits the headers also show. viaGateway is
// the client's request if r is a gateway's question about it. Both are usually nil.
func (f *Responder) SetHeaders(h http.Header, r *http.Request, d, enclosing *policy.Decision, viaGateway RequestLine) Answer {
	var room [UsualLimits]Limit
	var limits []Limit
	if enclosing != nil {
		limits = MergeLimits(room[:0], enclosing, d)
	} else {
		limits = MergeLimits(room[:0], d)
	}
	answer := Answer{Written: f.Headers.WriteLimits(h, limits)}
	if d.Allowed {
		answer.Exposed = len(limits) > 0 && f.CORS.Admit(h, r.Header)
		return answer
	}

	line := viaGateway
	if line == nil {
		line = ownLine{r}
	}
	approved := f.CORS.Refuse(h, line.Method(), r.Header)
	// A gateway would take 204 for an admission. It gets the denial, and changes the status itself.
	answer.approvedPreflight = approved && viaGateway == nil
	if !answer.approvedPreflight {
		answer.Refusal = f.prepare(h, r, line, d, limits)
	}
	return answer
}

// Deny sends the status and the body of a denial.
func (f *Responder) Deny(w http.ResponseWriter, r *http.Request, answer *Answer) {
	switch {
	case answer.approvedPreflight:
		writeApproval(w)
	case f.Denied != nil:
		f.Denied.ServeHTTP(w, r)
	default:
		answer.Refusal.Write(toCaller(w, r), r)
	}
}

// Refuse answers a request that does not reach the handler, although no limit denied it.
func (f *Responder) Refuse(w http.ResponseWriter, r *http.Request, p *Problem) {
	if !f.answerPreflight(w, r) {
		WriteRefusalProblem(toCaller(w, r), r, p)
	}
}

// answerPreflight sets the CORS headers of a refusal. If they approve a
// preflight, it sends them with status 204 and reports true.
func (f *Responder) answerPreflight(w http.ResponseWriter, r *http.Request) bool {
	if !f.CORS.Refuse(w.Header(), r.Method, r.Header) {
		return false
	}
	writeApproval(w)
	return true
}

// writeApproval answers a preflight whose CORS headers are set.
func writeApproval(w http.ResponseWriter) {
	w.Header()["Cache-Control"] = httpsyntax.NoStore
	w.WriteHeader(http.StatusNoContent)
}

// ReportMisuse responds with 500 because the middleware is misconfigured, and logs the first
// occurrence. Admitting the request would silently disable the limit.
func (f *Responder) ReportMisuse(w http.ResponseWriter, r *http.Request, misuse string) {
	f.misuseLogged.Do(func() {
		f.Log.ErrorContext(r.Context(), "the rate limit middleware answers with 500 until its use is mended", "fault", misuse)
	})
	f.Refuse(w, r, NewProblem(http.StatusInternalServerError, misuse))
}
