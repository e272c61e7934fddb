package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/policy"
)

// Paths that are named in more than one place.
const (
	checkPath    = "/v1/check"
	clusterPath  = "/v1/cluster"
	policiesPath = "/v1/policies"
	livePath     = "/livez"
	readyPath    = "/readyz"
)

// AnyMethod marks a route that accepts every method.
const AnyMethod = "ANY"

// Route is one endpoint.
type Route struct {
	Method string
	Path   string // a pattern of http.ServeMux
	about  string // one line for the index; empty: not listed
	// Action is what the caller must be permitted. A handler asks for more if the query or the body needs it.
	Action access.Action
	serve  handler
}

// handler serves a route. Its first argument is the API of the caller.
type handler func(*API, http.ResponseWriter, *http.Request)

// Routes returns the endpoints that the API's node and options support. Add new routes here.
func (a *API) Routes() []Route {
	routes := []Route{
		{AnyMethod, gatewayPath, "decide for a gateway about a request of its client: 200, or the denial; ?deny_status=403 for nginx", access.Check, (*API).gateway},
		{AnyMethod, gatewayPath + "/*", "as /gateway, with the path and query of the client's request in place of *; or /gateway/timeout=1s, which says how long the gateway waits", access.Check, (*API).gateway},
		{http.MethodPost, checkPath, `decide and charge, such as {"policy":"default","key":"user:42"}; ?explain=1 says which policies apply to attributes, and why (administration)`, access.View, (*API).checkOrExplain},
		{http.MethodPost, "/v1/check/batch", `decide up to 1,000: {"checks":[...]}`, access.Check, (*API).checkBatch},
		{http.MethodPost, "/v1/acquire", `occupy a slot of a concurrency limit: {"policy":"uploads","key":"user:42"}, with "ttl_ms" if it shall lapse earlier`, access.Check, (*API).acquire},
		{http.MethodPost, "/v1/renew", `keep a slot for longer: {"lease":"..."}`, access.Check, (*API).renew},
		{http.MethodPost, "/v1/release", `free a slot: {"lease":"..."}`, access.Check, (*API).release},
		{http.MethodPost, "/v1/settle", `charge the real cost in place of the estimate: {"receipt":"...","cost":812}`, access.Check, (*API).settle},
		{http.MethodPost, "/v1/admit", "decide for a middleware, and say what it should respond: " + exampleAdmit, access.Check, (*API).admit},
		{http.MethodPost, "/v1/admit/batch", `decide up to 128 for a middleware: {"admissions":[...]}`, access.Check, (*API).admitBatch},
		{http.MethodPost, "/v1/pause", "deny a key for a while, because a provider asks for that: " + examplePause, access.Check, (*API).pause},
		{http.MethodGet, keyPath, "the counters of a key, without charging; ?tier= for those of a tier", access.View, (*API).peekKey},
		{http.MethodDelete, keyPath, "reset the counters of a key (administration)", access.Support, (*API).resetKey},
		{http.MethodGet, policiesPath, "the policies in force", access.View, listing("policies", (*API).policies)},
		{http.MethodGet, "/openapi.json", "this interface, as OpenAPI 3.1", access.View, (*API).openAPI},
		{http.MethodGet, livePath, "whether the process answers", access.Probe, plain(livez)},
		{http.MethodGet, readyPath, "whether the node is ready; ?verbose lists each condition", access.Probe, (*API).readyz},
		{http.MethodPost, "/v1/peek", "the counters of a request, without charging: " + exampleTarget, access.View, (*API).peekTarget},
		{http.MethodPost, "/v1/reset", `reset them, or with {"policy":"login","all":true} all counters of a policy (administration)`, access.Support, (*API).resetTarget},
		{http.MethodGet, inlinePoliciesPath, "the one-line limits that checks have declared (administration)", access.Read, (*API).inlinePolicies},
		{http.MethodPost, "/v1/why", `the counters, overrides and recent denials of a key in all policies: {"key":"user:42"} (administration)`, access.Read, (*API).why},
		{http.MethodGet, usagePath, "what each key has used; ?policy=&period=previous&format=csv (administration)", access.Read, (*API).listUsage},
		{http.MethodPost, adjustPath, "add usage, or subtract it (administration): " + exampleAdjust, access.Check, (*API).adjust},
		{http.MethodPost, "/v1/erase", `delete a key with its history: {"policy":"plan","key":"acme"} (administration)`, access.Manage, (*API).erase},
		{http.MethodDelete, purgePath, "delete all inline, redis or envoy counters (administration)", access.Operate, (*API).purge},
		{http.MethodGet, "/v1/backup", "download the cluster's quotas and run-time overrides (administration)", access.Operate, (*API).backup},
		{http.MethodPost, "/v1/restore", "merge such a file into the cluster (administration)", access.Operate, (*API).restore},
		{http.MethodGet, "/v1/doctor", "what is unsafe or failing on any member, and how to fix it (administration)", access.Operate, (*API).doctor},
	}
	if a.topKeys != nil {
		routes = append(routes, Route{http.MethodGet, topPath, "the busiest and the most denied keys of the cluster; ?policy=&limit=&window= (administration)", access.Read, (*API).top})
	}
	if a.cluster != nil {
		routes = append(routes, Route{http.MethodGet, clusterPath, "the members; ?policy=&key= adds the owner of that key", access.View, (*API).clusterStatus})
	}
	if a.evict != nil && a.cluster != nil {
		routes = append(routes, Route{http.MethodDelete, memberPath, "give the keys of a member that is gone for good to the others; ?force=1 (administration)", access.Operate, (*API).evictMember})
	}
	if a.overrides != nil {
		routes = append(routes,
			Route{http.MethodGet, overridesPath, "the overrides that were set at run time; ?policy= (administration)", access.Read, listing("overrides", (*API).listOverrides)},
			Route{http.MethodGet, overridePath, "the one of a key (administration)", access.Read, withTarget((*API).byPath, (*API).getOverride)},
			Route{http.MethodPut, overridePath, `set it, such as {"limits":[{"name":"minute","rate":"600/min"}],"expires_in":"24h"}, {"unlimited":true} or {"blocked":true} (administration)`, access.Support, withTarget((*API).byPath, (*API).putOverride)},
			Route{http.MethodDelete, overridePath, "remove it (administration)", access.Support, withTarget((*API).byPath, (*API).removeOverride)},
			Route{http.MethodPost, overridesPath + "/set", `set the override of a key, attributes or a network: {"policy":"api","cidr":"10.0.0.0/8","blocked":true} (administration)`, access.Support, (*API).postOverride},
			Route{http.MethodPost, overridesPath + "/get", `show it: {"policy":"api","cidr":"10.0.0.0/8"} (administration)`, access.Read, withTarget((*API).byBody, (*API).getOverride)},
			Route{http.MethodPost, overridesPath + "/remove", `remove it, with the same body; "layer":true removes only its layer (administration)`, access.Support, (*API).postRemoveOverride})
	}
	if a.compare != nil {
		routes = append(routes, Route{http.MethodPost, "/v1/config/diff", "what a configuration would change, for murmurate config diff (administration)", access.Operate, (*API).configDiff})
	}
	if a.metrics != nil {
		routes = append(routes, Route{http.MethodGet, "/metrics", "metrics for Prometheus", access.View, listing("metrics", delegate(a.metrics))})
	}
	if a.profiler != nil {
		routes = append(routes, Route{http.MethodGet, "/debug/pprof/{profile...}", "profiles for go tool pprof, such as heap or profile?seconds=10 (administration)", access.Operate, delegate(a.profiler)})
	}
	return append(routes, a.dashboardRoutes()...)
}

// plain returns a handler that is the same for all callers.
func plain(serve http.HandlerFunc) handler {
	return func(_ *API, w http.ResponseWriter, r *http.Request) { serve(w, r) }
}

// delegate returns a handler that passes requests to next, which gets the caller's scope from [access.ScopeOf].
func delegate(next http.Handler) handler {
	return func(a *API, w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(access.WithScope(r.Context(), a.caller.Scope)))
	}
}

// withTarget returns a handler that calls serve with the target that read finds in the request.
func withTarget(read func(*API, overrideHandler) http.HandlerFunc, serve func(*API, http.ResponseWriter, *http.Request, *policy.Target)) handler {
	return func(a *API, w http.ResponseWriter, r *http.Request) {
		read(a, func(w http.ResponseWriter, r *http.Request, t *policy.Target) { serve(a, w, r, t) })(w, r)
	}
}

// Handler returns a handler for all routes, including administration.
func (a *API) Handler() http.Handler { return a.serveCaller(false) }

// Public returns a handler that refuses administration and serves the other routes. Use it for
// the main listener when administration has its own.
func (a *API) Public() http.Handler { return a.serveCaller(true) }

// checkOrExplain serves POST /v1/check. An explanation reveals the rules for other clients, so it is
// administration. It needs no right to check, unless it also charges.
func (a *API) checkOrExplain(w http.ResponseWriter, r *http.Request) {
	switch explain, err := wantsExplanation(r); {
	case err != nil:
		response.WriteProblem(w, response.ProblemOf(err))
	case explain && a.permit(w, r, access.Read):
		a.explainedCheck(w, r)
	case !explain && a.permit(w, r, access.Check):
		a.check(w, r)
	}
}

// mux builds the handler of one caller's API. Unknown paths and methods get a problem.
func (a *API) mux(routes []Route) http.Handler {
	mux := http.NewServeMux()
	routes = append(routes, Route{http.MethodGet, "/{$}", "", access.View, plain(index(routes))})
	methods := make(map[string][]string)
	for _, r := range routes {
		if r.Method == AnyMethod {
			continue // served by serveCaller
		}
		mux.HandleFunc(r.Method+" "+r.Path, strictQuery(r.Path, a.guarded(r)))
		methods[r.Path] = append(methods[r.Path], r.Method)
		if r.Method == http.MethodGet { // the mux answers HEAD with it
			methods[r.Path] = append(methods[r.Path], http.MethodHead)
		}
	}
	for path, allowed := range methods {
		if !strings.HasPrefix(path, dashboardDataPath) { // that pattern would conflict with GET /ui/
			mux.HandleFunc(path, wrongMethod(allowed))
		}
	}
	mux.HandleFunc("/v1/keys/{policy}", noSuchPath) // prevents a redirect to the empty key
	mux.HandleFunc("/v1/overrides/{policy}", noSuchPath)
	mux.HandleFunc("/", noSuchPath)
	return a.checksFirst(cleanPathsOnly(mux))
}

// guarded returns a handler that serves the route if the caller may take its action.
func (a *API) guarded(route Route) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if a.permit(w, r, route.Action) {
			route.serve(a, w, r)
		}
	}
}

// checksFirst serves a plain POST /v1/check, the most common request, without searching the
// mux. That saves a node about 5% of its CPU time.
func (a *API) checksFirst(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if u := r.URL; r.Method == http.MethodPost && u.Path == "/v1/check" && u.RawPath == "" && u.RawQuery == "" {
			a.checkOrExplain(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	})
}

func noSuchPath(w http.ResponseWriter, _ *http.Request) {
	response.WriteProblem(w, response.NewProblem(http.StatusNotFound, "there is no such path; GET / lists the endpoints"))
}

// wrongMethod returns a handler that responds with 405 and the allowed methods.
func wrongMethod(allowed []string) http.HandlerFunc {
	slices.Sort(allowed)
	allow := strings.Join(allowed, ", ")
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Allow", allow)
		response.WriteProblem(w, response.NewProblem(http.StatusMethodNotAllowed, "this path answers "+allow))
	}
}

// index returns the handler of GET /, which lists the endpoints.
func index(routes []Route) http.HandlerFunc {
	type endpoint struct {
		Endpoint string `json:"endpoint"`
		About    string `json:"about"`
	}
	response := struct {
		Name      string     `json:"name"`
		About     string     `json:"about"`
		Endpoints []endpoint `json:"endpoints"`
	}{Name: "murmurate", About: "a distributed rate limiter"}
	for _, r := range routes {
		if r.about != "" {
			response.Endpoints = append(response.Endpoints, endpoint{r.Method + " " + r.Path, r.about})
		}
	}
	return func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, response) }
}
