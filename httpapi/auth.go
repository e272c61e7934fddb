package httpapi

import (
	"net/http"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// Values of WWW-Authenticate. RFC 6750, section 3, gives an error code only to
// requests that had a token.
const (
	challengeMissing = `Bearer realm="murmurate"`
	challengeInvalid = challengeMissing + `, error="invalid_token"`
)

var (
	errNeedsCheckToken = response.NewProblem(http.StatusUnauthorized,
		"a token is required: send one of http.check_tokens as Authorization: Bearer TOKEN")
	errNeedsAdminToken = response.NewProblem(http.StatusUnauthorized,
		"an admin token is required: send one of http.auth_tokens as Authorization: Bearer TOKEN")
	errNeedsGatewayToken = response.NewProblem(http.StatusUnauthorized,
		"a token is required: configure the gateway to send one of http.check_tokens in the "+tokenHeader+" header")
	errInvalidToken        = response.NewProblem(http.StatusUnauthorized, "invalid token: send one of http.check_tokens or http.auth_tokens, or of http.tokens")
	errInvalidAdminToken   = response.NewProblem(http.StatusUnauthorized, "invalid token: send one of http.auth_tokens, or of http.tokens")
	errInvalidGatewayToken = response.NewProblem(http.StatusUnauthorized, "invalid token: send one of http.check_tokens, or of http.tokens")

	errCheckTokenOnly = response.NewProblem(http.StatusForbidden,
		"a check token does not permit administration: send one of http.auth_tokens, or one of http.tokens with another role")
	errNoAdminTokens = response.NewProblem(http.StatusForbidden,
		"administration is disabled because no admin token is configured: set http.auth_tokens and send one as Authorization: Bearer TOKEN")
	errAdminElsewhere = response.NewProblem(http.StatusForbidden,
		"administration is served only on the address in http.admin_listen")
	errCrossSite = response.NewProblem(http.StatusForbidden,
		"cross-site browser requests cannot change state: call this API from a server, and do not forward a browser's Origin and Sec-Fetch-Site headers")
	errRebound  = response.NewProblem(http.StatusForbidden, httpsyntax.ReboundAdvice)
	errNotLocal = response.NewProblem(http.StatusForbidden,
		"administration without a token requires localhost or a loopback address in Host and Origin: use such an address, or set http.auth_tokens")
	errProxied = response.NewProblem(http.StatusForbidden,
		"administration without a token is refused through a proxy, and over HTTP/1.0: call the node directly, or set http.auth_tokens")
)

// serveCaller returns a handler that identifies the caller, and passes the request to that caller's API.
func (a *API) serveCaller(public bool) http.Handler {
	crossOrigin := http.NewCrossOriginProtection()
	adminRoutes := http.NewServeMux() // used only to find which token a route needs
	for _, r := range a.Routes() {
		if r.Action.IsAdministration() {
			adminRoutes.Handle(r.Method+" "+r.Path, http.NotFoundHandler())
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		all := a.callers.Load()
		if isGatewayPath(r.URL) { // the path below /gateway is the client's own, and a ServeMux would clean it
			// Authorization and Origin come from the gateway's client.
			all.view(all.table.Identify(access.HeaderToken(r.Header)), public).gateway(w, r)
			return
		}
		view := all.view(all.table.IdentifyRequest(r.Header), public)
		isUnknown := view.isAnonymous() && !a.needsNoToken(r.URL.Path)
		switch {
		case isUnknown && !view.caller.May(access.View): // whatever the path is, even one without a route
			_, pattern := adminRoutes.Handler(r)
			a.reject(w, r, missingToken(r, pattern != ""))
		case isUnknown && httpsyntax.Rebound(r):
			a.reject(w, r, errRebound)
		case fromBrowser(r.Header) && crossOrigin.Check(r) != nil:
			a.reject(w, r, errCrossSite)
		default:
			view.handler().ServeHTTP(w, r)
		}
	})
}

func (a *API) isAnonymous() bool { return a.caller == a.tokens.Anonymous() }

// refusal returns why the caller of r may not take the action, or nil if it may. It decides for every route.
func (a *API) refusal(r *http.Request, action access.Action) *response.Problem {
	administers := action.IsAdministration()
	switch {
	case administers && a.public:
		return errAdminElsewhere
	case a.caller.May(action):
		return nil
	case administers && a.openAdmin && a.tokens.Requirement() == access.ForNothing:
		return a.localRefusal(r)
	case administers && !a.tokens.Permits(access.Read):
		return errNoAdminTokens
	case a.isAnonymous():
		return missingToken(r, administers)
	case administers && a.caller.Role == access.RoleCheck:
		return errCheckTokenOnly
	}
	return response.NewProblem(http.StatusForbidden, a.caller.Refusal(action))
}

// localRefusal returns why r may not administer a node without tokens, or nil if it may.
func (a *API) localRefusal(r *http.Request) *response.Problem {
	if httpsyntax.ForeignHost(r) || httpsyntax.ForeignOrigin(r) {
		return errNotLocal
	}
	if httpsyntax.Proxied(r, a.client.Header()) {
		return errProxied
	}
	return nil
}

// permit reports whether the caller may take the action. If not, it has answered.
func (a *API) permit(w http.ResponseWriter, r *http.Request, action access.Action) bool {
	p := a.refusal(r, action)
	if p != nil {
		a.reject(w, r, p)
	}
	return p == nil
}

// needsNoToken reports whether path is a health probe or one of the dashboard's files. A
// browser cannot send a token before it has loaded those.
func (a *API) needsNoToken(path string) bool {
	return path == livePath || path == readyPath || (a.dashboard != nil && isDashboardFile(path))
}

// fromBrowser reports whether a request has a header that could mark it as cross-origin. It is
// cheaper than the full check.
func fromBrowser(h http.Header) bool { return h["Sec-Fetch-Site"] != nil || h["Origin"] != nil }

// authorizeGateway reports whether a gateway's request may be decided, and responds if not.
func (a *API) authorizeGateway(w http.ResponseWriter, r *http.Request) bool {
	p := a.refusal(r, access.Check)
	if p == nil {
		return true
	}
	if a.isAnonymous() {
		p = errInvalidGatewayToken
		if access.HeaderToken(r.Header) == "" {
			p = errNeedsGatewayToken
		}
	}
	httpsyntax.SetHeader(w.Header(), gatewayStatus, unauthorized)
	a.reject(w, r, p)
	return false
}

// missingToken returns the problem for a request without a valid token.
func missingToken(r *http.Request, administers bool) *response.Problem {
	switch hasToken := access.HasToken(r.Header); {
	case hasToken && administers:
		return errInvalidAdminToken
	case hasToken:
		return errInvalidToken
	case administers:
		return errNeedsAdminToken
	}
	return errNeedsCheckToken
}

// reject answers with p. Anyone can cause a rejection, so the log is throttled.
// It omits the path, which may contain a key.
func (a *API) reject(w http.ResponseWriter, r *http.Request, p *response.Problem) {
	if skipped, ok := a.rejections.Due(struct{}{}, time.Now()); ok {
		a.log.Warn("access denied", "remote", r.RemoteAddr, "reason", p.Detail, "more_since_last_line", skipped)
	}
	switch p {
	case errNeedsCheckToken, errNeedsAdminToken, errNeedsGatewayToken:
		w.Header().Set("WWW-Authenticate", challengeMissing)
	case errInvalidToken, errInvalidAdminToken, errInvalidGatewayToken:
		w.Header().Set("WWW-Authenticate", challengeInvalid)
	}
	budget.SkipBody(w, r)
	response.WriteProblem(w, p)
}
