package httpapi

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// gatewayPath is where gateways ask.
	gatewayPath = "/gateway"
	// gatewayStatus is the field that tells a gateway what the status does
	// not.
	gatewayStatus = "X-Ratelimit-Status"
	// degraded is its value for what was admitted without the counters.
	degraded = "degraded"
	// unauthorized is its value when the gateway's own token is refused.
	unauthorized = "unauthorized"
)

// gatewayFirst takes the requests for gateways out before next sees them. In
// the prefix form the rest of the path is that of the client's request, and a
// ServeMux would have it cleaned.
func (a *API) gatewayFirst(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isGatewayPath(r.URL) {
			a.gateway(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func isGatewayPath(u *url.URL) bool {
	if !strings.HasPrefix(u.Path, gatewayPath) { // spares checks the escaping
		return false
	}
	path := u.EscapedPath()
	return path == gatewayPath || strings.HasPrefix(path, gatewayPath+"/")
}

// gateway serves ANY /gateway and below: a reverse proxy asks before it lets a
// request of its client through, with that request's head. It is charged by
// every policy that matches, and what is without a key of its own by the
// client's address. Neither the decision nor the answer waits for a body.
func (a *API) gateway(w http.ResponseWriter, r *http.Request) { answerFirst(w, r, a.decideForGateway) }

func (a *API) decideForGateway(w http.ResponseWriter, r *http.Request) {
	if !a.admitGateway(w, r) {
		return
	}
	original := newOriginalRequest(r, a.client)
	var mapping statusMapping
	u, err := parseGatewayURL(r)
	if err == nil {
		mapping, err = statusMappingOf(r.Header, u.ownQuery, original.rawQuery)
	}
	if err != nil {
		a.cors.refuse(w.Header(), original.method, r.Header)
		refuse(w, r, problemOf(err))
		return
	}
	a.reportIgnoredAddress(r)
	// Fetching a token's key leaves most of the time for the counters.
	original.jwt, original.keyPatience = a.jwt, min(u.bound/3, keyPatience)
	ctx := withLazyTimeout(r.Context(), u.bound)
	defer ctx.stop()
	if u.bound == gatewayBound {
		ctx.ownExtra = gatewayOwnBound - gatewayBound
	}
	d, err := a.node.Check(ctx, policy.Request{
		Attributes: original,
		DefaultKey: policy.JoinKey(policy.KeyPart{Kind: policy.KeyIP, Value: original.ipKey}),
	})
	if errors.Is(err, policy.ErrInput) {
		a.cors.refuse(w.Header(), original.method, r.Header)
		if input, ok := errors.AsType[*policy.InputError](err); ok && input.Token {
			refuseToken(w, r, input)
		} else {
			refuse(w, r, problemOf(err))
		}
		return
	}
	var room [usualLimits]limitFields
	limits := shownLimits(room[:0], &d)
	a.fields.writeLimits(w.Header(), d.Policy, limits)
	if d.Allowed {
		a.admitForGateway(w, r, &d, limits)
	} else {
		a.denyForGateway(w, original, &d, limits, mapping)
	}
}

func (a *API) admitForGateway(w http.ResponseWriter, r *http.Request, d *policy.Decision, limits []limitFields) {
	h := w.Header()
	if isDegraded(d) {
		set(h, gatewayStatus, degraded)
	}
	if len(limits) > 0 {
		a.cors.admit(h, r.Header)
	}
	h["Cache-Control"] = noStore
	h["Content-Length"] = noBytes
	w.WriteHeader(http.StatusOK)
}

// denyForGateway never sends a 2xx status, which would admit the request. For
// approved preflights and gRPC calls, the gateway has to change the status.
func (a *API) denyForGateway(w http.ResponseWriter, original *originalRequest, d *policy.Decision, limits []limitFields, mapping statusMapping) {
	h, r := w.Header(), original.gateway
	a.cors.refuse(h, original.method, r.Header)
	response := a.denier.prepare(h, r, requestLine{original.method, original.path}, d, limits)
	if status, ok := mapping.replacement(response.problem.Status, undecided(d)); ok {
		set(h, gatewayStatus, strconv.Itoa(response.problem.Status))
		response.problem.Status = status
	}
	if mapping.forbidden && grpcTypeOf(r) == "" {
		set(h, gatewayBodyHeader, lineBreaks.Replace(response.body))
	}
	fitGatewayHeaders(h)
	response.write(w, r)
}

// isDegraded reports whether d was made without the counters of some limit.
func isDegraded(d *policy.Decision) bool {
	return d.Source >= limiter.SourceShare && d.Source != limiter.SourceNone
}
