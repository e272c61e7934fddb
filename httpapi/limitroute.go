package httpapi

import (
	"cmp"
	"net/http"
	"sync/atomic"

	"github.com/murmurate/murmurate/httpapi/internal/middleware"
	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// limitedRoute is a handler inside a [Limit] without a name.
type limitedRoute struct {
	limit     *rateLimit
	mount     *routescope.Mount
	next      http.Handler
	innermost http.Handler // next, without the limits directly around it
	// aroundRouter is set once next has given a pattern to a request that came without one.
	aroundRouter atomic.Bool
	// first is the first route that a request has taken. Most handlers have no other.
	first atomic.Pointer[routeLimit]
}

// wrapRoute limits next with counters of its own.
func (l *rateLimit) wrapRoute(next http.Handler) http.Handler {
	requireHandler(next)
	h := &limitedRoute{limit: l, next: next, innermost: next}
	if inner, stacked := next.(*limitedRoute); stacked {
		h.innermost = inner.innermost
	}
	h.mount = l.mounts.Mount(h.innermost)
	h.refuseTies()
	return h
}

// refuseTies stops the program if h ties with a limit directly inside it.
func (h *limitedRoute) refuseTies() {
	for inner, stacked := h.next.(*limitedRoute); stacked; inner, stacked = inner.next.(*limitedRoute) {
		// WithRoute may give the two different patterns.
		haveOneRoute := h.limit.limit.route == nil && inner.limit.limit.route == nil
		if haveOneRoute {
			refuse(h.limit.rateText, h.mount.StackRefusal(inner.mount))
		}
	}
}

func (h *limitedRoute) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	route := h.routeOf(w, r)
	passed := routescope.Pass(r.Context(), h.mount, route.Pattern)
	route.Depth = passed.Depth()
	if r.Pattern == "" && !h.aroundRouter.Load() {
		defer h.noteRouter(r)
	}
	h.limit.serveUnder(w, r, h.next, middleware.Inline{Limit: h.limitOf(route, r), Passed: passed})
}

// noteRouter runs after a request that came without a pattern. If a router inside the limit has set one,
// the middleware has copied it to r.
func (h *limitedRoute) noteRouter(r *http.Request) {
	if r.Pattern != "" {
		h.aroundRouter.Store(true)
	}
}

// routeDeclarer is the ResponseWriter of the adapters for gin and Echo. They are modules with versions
// of their own, so the method must stay as it is.
type routeDeclarer interface {
	// LimitedRoute returns the route or subtree through which the request has reached the limit, such as
	// "POST /login" or "/api/*". It returns "/" for the whole application, and "" if it cannot tell.
	LimitedRoute() string
}

// routeOf returns how r has reached h, apart from the depth.
func (h *limitedRoute) routeOf(w http.ResponseWriter, r *http.Request) routescope.Route {
	pattern := h.patternOf(r)
	if h.limit.scope.Private {
		return routescope.Route{Pattern: pattern}
	}
	if h.limit.limit.route == nil {
		return routescope.Route{Pattern: pattern, Method: h.mount.MethodOf(r)}
	}
	// The adapters do not give this route through WithRoute, because a private limit counts all its routes together.
	if adapter, ok := w.(routeDeclarer); ok && pattern == "" {
		pattern = adapter.LimitedRoute()
		h.limit.noteDeclared(pattern)
	}
	return routescope.Route{Pattern: pattern, Given: true}
}

// noteDeclared warns if an adapter has declared another route before. In a private scope,
// that adapter counts all routes of a limit together, so the user may not expect a counter for each.
func (l *rateLimit) noteDeclared(pattern string) {
	first := l.firstDeclared.Load()
	switch {
	case first == nil:
		l.firstDeclared.CompareAndSwap(nil, new(pattern))
	case *first != pattern && !l.warnedOfRoutes.Load() && !l.warnedOfRoutes.Swap(true):
		l.Warn(routescope.SeveralRoutesWarning, "pattern", pattern, "other", *first)
	}
}

func (h *limitedRoute) patternOf(r *http.Request) string {
	switch {
	case h.limit.limit.route != nil:
		return h.limit.limit.route(r)
	case h.aroundRouter.Load():
		// A request that a test or a retry serves again still has the pattern of its first time.
		return ""
	}
	return r.Pattern
}

// routeLimit is a route and its limit.
type routeLimit struct {
	route routescope.Route
	name  *routescope.Name
	limit routelimit.Limit
}

// limitOf returns the limit of a route to h.
func (h *limitedRoute) limitOf(route routescope.Route, r *http.Request) *routelimit.Limit {
	first := h.first.Load()
	if first != nil && first.route == route && !first.name.Stale() {
		return &first.limit
	}
	found := h.limit.limitOf(h.mount, route, r)
	if first == nil || first.route == route {
		h.first.Store(found)
	}
	return &found.limit
}

// mountedRoute identifies the counters of a [Limit] without a name.
type mountedRoute struct {
	mount *routescope.Mount
	route routescope.Route
}

// limitOf returns the limit of a route, which it names at its first request, r.
func (l *rateLimit) limitOf(mount *routescope.Mount, route routescope.Route, r *http.Request) *routeLimit {
	key := mountedRoute{mount, route}
	if stored, known := l.routes.Load(key); known && !stored.(*routeLimit).name.Stale() {
		return stored.(*routeLimit)
	}
	name := mount.Name(route)
	named := &routeLimit{route: route, name: name, limit: l.rate.Limit(name.Text)}
	if name.Warning != "" {
		// A pattern that is no part of the name still helps the user to find the limit.
		l.Warn(name.Warning, "pattern", cmp.Or(route.Pattern, r.Pattern), "limit", named.limit.Name)
	}
	l.routes.Store(key, named)
	return named
}
