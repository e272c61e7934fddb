package routescope

import (
	"cmp"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/murmurate/murmurate/policy/routelimit"
)

// Mount is a limit around one handler. It is safe for concurrent use.
type Mount struct {
	origin
	order          *order // nil for a limit that is created during each request
	chi            chiCall
	wrapsInRequest bool // it stands for all handlers that the limit wraps during requests

	used atomic.Bool
}

// origin is what the mounts of one limit have in common.
type origin struct {
	scope    *Scope
	identity routelimit.Identity // without a method and a pattern
	// These fields are for [Mount.nameByFunction].
	function string // the one that has created the limit
	kind     string // describes the period and the key
}

// Route is how a request has reached a mount.
type Route struct {
	// Pattern is what the router has matched, or "".
	Pattern string
	// Given is set if Pattern comes from the application or an adapter, and not from the request.
	Given bool
	// Method is the result of [Mount.MethodOf].
	Method string
	// Depth is the number of enclosing mounts that resemble this one.
	Depth int
}

// label returns the part of a name that headers show. chi reaches the middleware of one subrouter as
// both /api and /api/*.
func (r Route) label() string { return cmp.Or(strings.TrimSuffix(r.Pattern, "/*"), "limit") }

// Name is the name of a counter.
type Name struct {
	// Text is for package routelimit, which shows only its first line in headers.
	Text string
	// Warning is for the log. It is empty unless the name may not do what the user expects.
	Warning string

	stale atomic.Bool
}

// Stale reports whether another limit has taken the name, so that [Mount.Name] must be called again.
func (n *Name) Stale() bool { return n.stale.Load() }

const (
	inRequestWarning = "a rate limit is created during each request, without a route's pattern, so all routes that create it in one function share a counter: create it once for each route, or name it with httpapi.WithName" + adoptionCost

	tieWarning = "only their order tells two rate limits with the same period and kind of key apart, so a deploy that adds or moves a limit can give its counts and overrides to another: " +
		"name them with httpapi.WithName, or give their whole patterns with httpapi.WithRoute" + adoptionCost
	stockNameWarning = "this application has a common name, so it shares the counters of equal routes with other services of that name on the cluster: " +
		"give it a name of its own with " + ApplicationVariable + " or httpapi.WithApplication" + adoptionCost
	adoptionCost = "; that restarts the counts once, and overrides must be set again"
)

// SeveralRoutesWarning is for a limit whose router does not say whether it was added to a route or a group.
const SeveralRoutesWarning = "a rate limit is on several routes, and counts each of them apart: " +
	"to count them together, name it with httpapi.WithName; otherwise create one limit for each route" + adoptionCost

// resembles reports whether two mounts could get the same name if they are stacked on one route.
func (m *Mount) resembles(other *Mount) bool {
	return m != other && m.identity == other.identity
}

// Name returns the name of the counter for a route. The request that took it must be on the call stack.
func (m *Mount) Name(r Route) *Name {
	m.used.Store(true)
	m.scope.served.Store(true)
	if m.scope.Private {
		return m.privateName(r)
	}
	return m.nameByIdentity(r)
}

// privateName gives each mount new counters, so that a test that builds its own router finds them unused.
func (m *Mount) privateName(r Route) *Name {
	if m.order == nil {
		return m.nameByFunction(r)
	}
	return &Name{Text: fmt.Sprintf("%s\n%d\n%d", r.label(), m.order.serial, r.Depth)}
}

// isSubtree reports whether a pattern may lead to another router, which sets no pattern of its own.
func isSubtree(pattern string) bool {
	return strings.HasSuffix(pattern, "/") || strings.HasSuffix(pattern, "*") || strings.HasSuffix(pattern, "...}")
}
