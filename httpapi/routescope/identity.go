package routescope

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/policy/routelimit"
)

// These end the pattern of a limit whose router does not tell the route. They keep it apart from a
// limit around that router. There are two because limits and mounts are numbered separately.
const (
	unknownRoute  = "?" // of a mount around one handler
	unknownRoutes = "*" // of a limit that wraps a handler during each request
)

// nameByIdentity names a counter that other instances must find too.
func (m *Mount) nameByIdentity(r Route) *Name {
	id := m.identity
	id.Method, id.Pattern = m.declaredRoute(r)

	if m.isRouteUnknown(r, id) {
		return m.nameByOrder(r, id)
	}
	if m.order == nil || m.wrapsInRequest {
		// Only the request shows which other limits are on this route.
		return m.numbered(id, r.Depth+1, r.Depth > 0)
	}
	return m.scope.nameAmongTies(m, id, r.Depth)
}

// declaredRoute returns the method and the pattern with which the route was registered.
func (m *Mount) declaredRoute(r Route) (method, pattern string) {
	if !r.Given && m.chi.isRoute() {
		return cmp.Or(r.Method, m.chi.method()), r.Pattern
	}
	method, pattern = splitPattern(r.Pattern)
	if !r.Given {
		// chi reaches the middleware of one subrouter as both /api and /api/*.
		pattern = strings.TrimSuffix(pattern, "/*")
	}
	if method == "" && pattern == "/" {
		return "", ""
	}
	return method, pattern
}

// splitPattern splits text such as "POST /login", in which the method is optional.
func splitPattern(text string) (method, pattern string) {
	text = strings.TrimSpace(text)
	end := strings.IndexAny(text, " \t")
	if end < 0 || strings.Contains(text[:end], "/") {
		return "", text
	}
	method, pattern = text[:end], strings.TrimSpace(text[end:])
	if method == echoAnyMethod {
		return "", pattern
	}
	return method, pattern
}

// echoAnyMethod is the method that Echo reports for a route that takes every method.
const echoAnyMethod = "echo_route_any"

// isRouteUnknown reports whether a router has chosen m without saying for which route. The pattern
// is then empty, or that of a subtree which an outer router has passed to that one.
func (m *Mount) isRouteUnknown(r Route, id routelimit.Identity) bool {
	switch {
	case r.Given:
		return r.Pattern == ""
	case id.Pattern == "" && (m.order == nil || m.wrapsInRequest) && !m.chi.isRoute():
		return true // Fiber calls the limit in a goroutine of its own, so the stack shows no router
	case r.Pattern == "" || isSubtree(r.Pattern):
		return calledByRouterWithoutPatterns()
	}
	return false
}

// nameByOrder numbers m among all that have its period and kind of key, since any may be in its router.
func (m *Mount) nameByOrder(r Route, id routelimit.Identity) *Name {
	if m.order == nil {
		return m.nameByFunction(r)
	}
	if m.wrapsInRequest {
		id.Pattern += unknownRoutes
	} else {
		id.Pattern += unknownRoute
	}
	number, tied := m.scope.numberByOrder(m.order)
	return m.numbered(id, number, tied)
}

// nameByFunction is the last resort for a limit that is created during each request, and so has no order.
// Only the function that creates it tells it from others. The text identifies counters, so it must not change.
func (m *Mount) nameByFunction(r Route) *Name {
	text := fmt.Sprintf("%s\n%s\n%s\n\n%d\n%s\n0", r.label(), m.identity.Application, m.kind, r.Depth, m.function)
	name := &Name{Text: text}
	if r.Pattern == "" || isSubtree(r.Pattern) {
		name.Warning = inRequestWarning
	}
	return name
}

// numbered returns the name of the limit with that number among those with its identity.
func (m *Mount) numbered(id routelimit.Identity, number int, tied bool) *Name {
	name := &Name{Text: id.Name(number)}
	if tied && !m.scope.Alone {
		name.Warning = tieWarning
	}
	return name
}

// MethodOf returns the [Route.Method] of a request that has reached m.
func (m *Mount) MethodOf(r *http.Request) string {
	if m.chi != chiMethod {
		return ""
	}
	switch r.Method {
	case http.MethodHead: // chi's GetHead sends it to the route for GET
		return http.MethodGet
	case http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions:
		return r.Method
	}
	return ""
}
