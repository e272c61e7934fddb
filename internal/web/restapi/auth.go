package restapi

import (
	"net/http"
	"time"

	"github.com/murmurate/murmurate/internal/serve/budget"
	"github.com/murmurate/murmurate/internal/web/httpsyntax"
	"github.com/murmurate/murmurate/internal/web/httptext"
	"github.com/murmurate/murmurate/internal/web/problem"
)

// Values of WWW-Authenticate. RFC 6750, section 3, gives an error code only to
// requests that had a token.
const (
	challengeMissing = `Bearer realm="murmurate"`
	challengeInvalid = challengeMissing + `, error="invalid_token"`
)

var (
	errNeedsCheckToken = problem.New(http.StatusUnauthorized,
		"a token is required: send one of http.check_tokens as Authorization: Bearer TOKEN")
	errNeedsAdminToken = problem.New(http.StatusUnauthorized,
		"an admin token is required: send one of http.auth_tokens as Authorization: Bearer TOKEN")
	errNeedsGatewayToken = problem.New(http.StatusUnauthorized,
		"a token is required: configure the gateway to send one of http.check_tokens in the "+tokenHeader+" header")
	errCheckTokenOnly = problem.New(http.StatusForbidden,
		"a check token does not permit administration: send one of http.auth_tokens")
	errNoAdminTokens = problem.New(http.StatusForbidden,
		"administration is disabled because no admin token is configured: set http.auth_tokens and send one as Authorization: Bearer TOKEN")
	errAdminElsewhere = problem.New(http.StatusForbidden,
		"administration is served only on the address in http.admin_listen")
	errCrossSite = problem.New(http.StatusForbidden,
		"cross-site browser requests cannot change state: call this API from a server, and do not forward a browser's Origin and Sec-Fetch-Site headers")
	errRebound  = problem.New(http.StatusForbidden, httpsyntax.ReboundAdvice)
	errNotLocal = problem.New(http.StatusForbidden,
		"administration without a token requires localhost or a loopback address in Host and Origin: use such an address, or set http.auth_tokens")
)

// requireCaller guards every route but the gateway's. It refuses cross-site
// requests that change state. Without a valid token, it also refuses all requests
// if check tokens are set, and otherwise those of a DNS-rebinding page.
func (a *API) requireCaller(next http.Handler) http.Handler {
	crossOrigin := http.NewCrossOriginProtection()
	adminRoutes := http.NewServeMux() // used only to find which token a route needs
	for _, r := range a.Routes() {
		if r.Admin {
			adminRoutes.Handle(r.Method+" "+r.Path, next)
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if tokens := a.tokens.Load(); len(tokens.check) > 0 && !a.needsNoToken(r.URL.Path) {
			if token, role := tokens.identify(r); role == roleNone {
				missing := errNeedsCheckToken
				settings := "http.check_tokens or http.auth_tokens"
				if _, pattern := adminRoutes.Handler(r); pattern != "" {
					missing = errNeedsAdminToken
					settings = "http.auth_tokens"
				}
				a.reject(w, r, challenge(w, token, missing, settings))
				return
			}
		} else if httpsyntax.Rebound(r) && !a.needsNoToken(r.URL.Path) {
			if _, role := tokens.identify(r); role == roleNone {
				a.reject(w, r, errRebound)
				return
			}
		}
		if fromBrowser(r.Header) && crossOrigin.Check(r) != nil {
			a.reject(w, r, errCrossSite)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// needsNoToken reports whether path is a health probe or one of the dashboard's files. A
// browser cannot send a token before it has loaded those.
func (a *API) needsNoToken(path string) bool {
	return path == livePath || path == readyPath || (a.dashboard != nil && isDashboardFile(path))
}

// fromBrowser reports whether a request has a header that could mark it as cross-origin. It is
// cheaper than the full check.
func fromBrowser(h http.Header) bool { return h["Sec-Fetch-Site"] != nil || h["Origin"] != nil }

// authorizeGateway reports whether a gateway's request may be decided, and responds if not. It
// ignores Authorization and Origin, which come from the gateway's client.
func (a *API) authorizeGateway(w http.ResponseWriter, r *http.Request) bool {
	tokens := a.tokens.Load()
	if len(tokens.check) == 0 {
		return true
	}
	token := httptext.LastHeaderValue(r.Header, tokenHeader)
	if tokens.roleOf(token) != roleNone {
		return true
	}
	httptext.SetHeader(w.Header(), gatewayStatus, unauthorized)
	a.reject(w, r, challenge(w, token, errNeedsGatewayToken, "http.check_tokens"))
	return false
}

// requireAdmin lets only administrators reach next, and records the caller for
// the audit log.
func (a *API) requireAdmin(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		tokens := a.tokens.Load()
		switch token, role := tokens.identify(r); {
		case role == roleAdmin:
			next(w, withCaller(r, tokenID(token)))
		case len(tokens.admin) > 0 && role == roleCheck:
			a.reject(w, r, errCheckTokenOnly)
		case len(tokens.admin) > 0:
			a.reject(w, r, challenge(w, token, errNeedsAdminToken, "http.auth_tokens"))
		case !a.openAdmin || len(tokens.check) > 0:
			a.reject(w, r, errNoAdminTokens)
		case httpsyntax.ForeignHost(r) || httpsyntax.ForeignOrigin(r):
			a.reject(w, r, errNotLocal)
		default:
			next(w, withCaller(r, anonymous))
		}
	}
}

// challenge sets WWW-Authenticate and returns the problem for a token that is
// missing, or that the named settings do not contain.
func challenge(w http.ResponseWriter, token string, missing *problem.Details, settings string) *problem.Details {
	if token == "" {
		w.Header().Set("WWW-Authenticate", challengeMissing)
		return missing
	}
	w.Header().Set("WWW-Authenticate", challengeInvalid)
	return problem.New(http.StatusUnauthorized, "invalid token: send one of "+settings)
}

// reject answers with p. Anyone can cause a rejection, so the log is throttled.
// It omits the path, which may contain a key.
func (a *API) reject(w http.ResponseWriter, r *http.Request, p *problem.Details) {
	if skipped, ok := a.rejections.Due(struct{}{}, time.Now()); ok {
		a.log.Warn("access denied", "remote", r.RemoteAddr, "reason", p.Detail, "more_since_last_line", skipped)
	}
	budget.SkipBody(w, r)
	problem.Write(w, p)
}

// refuseAdmin responds to administration on a listener that does not serve it.
func refuseAdmin(w http.ResponseWriter, _ *http.Request) { problem.Write(w, errAdminElsewhere) }
