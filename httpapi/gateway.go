package httpapi

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// gatewayPath is the path that gateways call.
	gatewayPath = "/gateway"
	// gatewayStatus is the header that adds detail to the HTTP status for a gateway.
	gatewayStatus = "X-Ratelimit-Status"
	// degraded is its value for a request that was admitted without the counters.
	degraded = "degraded"
	// unauthorized is its value when the gateway's own token is refused.
	unauthorized = "unauthorized"
)

// isGatewayPath reports whether u is at or below /gateway.
func isGatewayPath(u *url.URL) bool {
	if !strings.HasPrefix(u.Path, gatewayPath) { // avoids the cost of escaping for other paths
		return false
	}
	path := u.EscapedPath()
	return path == gatewayPath || strings.HasPrefix(path, gatewayPath+"/")
}

// gateway serves ANY /gateway and the paths below it. A reverse proxy sends it the headers of
// a client's request before passing that request on. Every matching policy is charged, and
// policies without a key use the client's address. The response does not wait for a body.
func (a *API) gateway(w http.ResponseWriter, r *http.Request) {
	respondBeforeBody(w, r, a.decideForGateway)
}

// shortGatewayWait is the wait up to which a share decides a late check, even if its owner is live. Such
// a wait is often missed by a little.
const shortGatewayWait = time.Second

// decideForGateway decides the request that a gateway asks about, and responds.
func (a *API) decideForGateway(w http.ResponseWriter, r *http.Request) {
	if !a.authorizeGateway(w, r) {
		return
	}
	original := request.NewOriginal(r, gatewayPath, a.client)
	var mapping statusMapping
	u, err := parseGatewayURL(r)
	if err == nil {
		mapping, err = statusMappingOf(r.Header, u.ownQuery, original.RawQuery())
	}
	if err != nil {
		a.cors.Refuse(w.Header(), original.Method(), r.Header)
		response.WriteRefusalProblem(w, r, response.ProblemOf(err))
		return
	}
	a.reportDoubt(r, a.client.GatewayDoubt(r, original.Peer, original.Addr()), original.Addr())
	// Leave most of the time for the counters, even if a token's key must be fetched.
	original.JWT = a.jwt
	original.KeyWait = min(u.wait/3, request.MaxKeyWait)
	ctx := withLazyTimeout(r.Context(), u.wait)
	defer ctx.stop()
	if u.wait <= shortGatewayWait {
		ctx.priority = overload.Prompt
	}
	if u.wait == defaultGatewayWait {
		ctx.ownExtra = defaultGatewayOwnerWait - defaultGatewayWait
	}
	d, err := a.node.Check(ctx, policy.Request{Attributes: original, DefaultKey: string(original.ClientKey)})
	if errors.Is(err, policy.ErrInput) {
		a.cors.Refuse(w.Header(), original.Method(), r.Header)
		refuseInputForGateway(w, r, err, mapping)
		return
	}
	answer := a.responder.SetHeaders(w.Header(), r, &d, nil, original)
	if d.Allowed {
		admitForGateway(w, &d)
	} else {
		denyForGateway(w, r, &d, &answer.Refusal, mapping)
	}
}

// refuseInputForGateway responds to a gateway whose check failed with a policy.ErrInput.
func refuseInputForGateway(w http.ResponseWriter, r *http.Request, err error, mapping statusMapping) {
	if input, ok := errors.AsType[*policy.InputError](err); ok && input.Token {
		response.WriteInvalidToken(w, r, input)
		return
	}
	p := response.ProblemOf(err)
	if mapping.forbidden && response.GRPCTypeOf(r) == "" {
		repeatBody(w.Header(), &response.Refusal{Problem: p})
		fitGatewayHeaders(w.Header())
	}
	response.WriteRefusalProblem(w, r, p)
}

// admitForGateway responds to a gateway with 200 and no body.
func admitForGateway(w http.ResponseWriter, d *policy.Decision) {
	h := w.Header()
	if isDegraded(d) {
		httpsyntax.SetHeader(h, gatewayStatus, degraded)
	}
	h["Cache-Control"] = httpsyntax.NoStore
	h["Content-Length"] = httpsyntax.NoBytes
	w.WriteHeader(http.StatusOK)
}

// denyForGateway responds to a gateway with a denial. It never sends a 2xx status, which would
// admit the request. For approved preflights and gRPC calls, the gateway has to change the
// status.
func denyForGateway(w http.ResponseWriter, r *http.Request, d *policy.Decision, refusal *response.Refusal, mapping statusMapping) {
	h := w.Header()
	if status, ok := mapping.replacement(refusal.Problem.Status, response.Undecided(d)); ok {
		httpsyntax.SetHeader(h, gatewayStatus, strconv.Itoa(refusal.Problem.Status))
		refusal.Problem.Status = status
	}
	if mapping.forbidden && response.GRPCTypeOf(r) == "" {
		repeatBody(h, refusal)
	}
	fitGatewayHeaders(h)
	refusal.Write(w, r)
}

// isDegraded reports whether d was made without the counters of some limit.
func isDegraded(d *policy.Decision) bool {
	return d.Source >= limiter.SourceShare && d.Source != limiter.SourceNone
}
