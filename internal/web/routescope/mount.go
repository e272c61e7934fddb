package routescope

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
)

// Mount is a limit around one handler. It is safe for concurrent use.
type Mount struct {
	group
	scope *Scope
	byChi bool

	serial   int  // unique in the scope, or 0 for a limit that is created during each request
	position int  // of its site in its group
	round    int  // how many mounts its site had created before
	late     bool // it was created after the scope had served a request

	used atomic.Bool
}

// Route is how a request has reached a mount.
type Route struct {
	// Pattern is what the router has matched, or "".
	Pattern string
	// Stripped is set if a prefix was removed from the path, so that the pattern lacks it.
	Stripped bool
	// Depth is the number of enclosing mounts that resemble this one.
	Depth int
}

// program is the import path of the main package. It keeps services on one cluster apart.
var program = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	return info.Path
})

const (
	sharedWarning    = "two rate limits have the same pattern and handler, so they share a counter: name them with httpapi.WithName"
	inRequestWarning = "a rate limit is created during each request, without a route's pattern, so all routes that create it in one function share a counter: create it once for each route, or name it with httpapi.WithName"
	orderWarning     = "a rate limit is known only by the order in which it was created, so instances with another order do not share its counter: name it with httpapi.WithName"
)

// resembles reports whether two mounts could get the same name if they are stacked on one route.
func (m *Mount) resembles(other *Mount) bool {
	return m != other && m.kind == other.kind && m.handler == other.handler
}

// Name returns the name of the counter for package routelimit, which shows only the first line in
// headers. warning is for the log, and is empty unless the name may not do what the user expects.
func (m *Mount) Name(r Route) (name, warning string) {
	m.used.Store(true)

	// chi reaches the middleware of one subrouter as both /api and /api/*.
	pattern := strings.TrimSuffix(r.Pattern, "/*")
	name = fmt.Sprintf("%s\n%s\n%s\n%s\n%d", cmp.Or(pattern, "limit"), program(), m.kind, m.handler, r.Depth)
	unrouted := pattern == "" || pattern == "/"
	ambiguous := unrouted || r.Stripped || m.byChi || isSubtree(r.Pattern)
	createdInRequest := m.serial == 0
	if m.scope.Private || createdInRequest {
		if createdInRequest && ambiguous {
			warning = inRequestWarning
		}
		return fmt.Sprintf("%s\n%s\n%d", name, m.function, m.serial), warning
	}

	if ambiguous {
		name += fmt.Sprintf("\n%s\n%d", m.function, m.position)
		if m.late && m.position > 0 {
			warning = orderWarning
		}
	}
	if unrouted && m.round > 0 {
		name += fmt.Sprintf("\n%d", m.round)
		warning = orderWarning
	}
	if !m.scope.claim(name, m) {
		warning = sharedWarning
	}
	return name, warning
}

// isSubtree reports whether a pattern may lead to another router, which sets no pattern of its own.
func isSubtree(pattern string) bool {
	return strings.HasSuffix(pattern, "/") || strings.HasSuffix(pattern, "*") || strings.HasSuffix(pattern, "...}")
}
