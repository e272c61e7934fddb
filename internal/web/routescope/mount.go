package routescope

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/web/routelimit"
)

// Mount is a limit around one handler. It is safe for concurrent use.
type Mount struct {
	group
	scope *Scope
	byChi bool

	// These fields name the limit if its application has a name.
	identity       routelimit.Identity // without a method and a pattern
	order          *order              // nil for a limit that is created during each request
	chi            chiCall
	wrapsInRequest bool // it stands for all handlers that the limit wraps during requests

	// These fields name it otherwise.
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
	// Given is set if Pattern comes from the application or an adapter, and not from the request.
	Given bool
	// Method is the result of [Mount.MethodOf].
	Method string
	// Stripped is set if a prefix was removed from the path, so that the pattern lacks it.
	Stripped bool
	// Depth is the number of enclosing mounts that resemble this one.
	Depth int
}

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

// program is the import path of the main package. It keeps services on one cluster apart.
var program = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	return info.Path
})

const (
	sharedWarning    = "two rate limits have the same pattern and handler, so they share a counter: name them with httpapi.WithName" + adoptionCost
	inRequestWarning = "a rate limit is created during each request, without a route's pattern, so all routes that create it in one function share a counter: create it once for each route, or name it with httpapi.WithName" + adoptionCost

	orderWarning = "a rate limit is known only by the order in which it was created, so a deploy that adds or moves a limit can give its counts and overrides to another route: " +
		"set " + ApplicationVariable + " to the name of this service, or name the limit with httpapi.WithName" + adoptionCost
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
	if m.InApplication() || other.InApplication() {
		return m != other && m.identity == other.identity
	}
	return m != other && m.kind == other.kind && m.handler == other.handler
}

// InApplication reports whether the limit's application has a name.
func (m *Mount) InApplication() bool { return m.identity.Application != "" }

// Name returns the name of the counter for a route. The request that took it must be on the call stack.
func (m *Mount) Name(r Route) *Name {
	m.used.Store(true)
	if m.InApplication() {
		return m.nameInApplication(r)
	}
	return m.nameFromCode(r)
}

// nameFromCode returns the name that earlier releases derive too, so its text must not change.
func (m *Mount) nameFromCode(r Route) *Name {
	// chi reaches the middleware of one subrouter as both /api and /api/*.
	pattern := strings.TrimSuffix(r.Pattern, "/*")
	application := cmp.Or(m.identity.Application, program())
	name := &Name{Text: fmt.Sprintf("%s\n%s\n%s\n%s\n%d", cmp.Or(pattern, "limit"), application, m.kind, m.handler, r.Depth)}
	unrouted := pattern == "" || pattern == "/"
	ambiguous := unrouted || r.Stripped || m.byChi || isSubtree(r.Pattern)
	createdInRequest := m.serial == 0
	if m.scope.Private || createdInRequest {
		if createdInRequest && ambiguous {
			name.Warning = inRequestWarning
		}
		name.Text += fmt.Sprintf("\n%s\n%d", m.function, m.serial)
		return name
	}

	if ambiguous {
		name.Text += fmt.Sprintf("\n%s\n%d", m.function, m.position)
		differsAmongInstances := m.late && m.position > 0
		changesWithDeploys := !m.scope.Alone && m.scope.hasRivals(m.group)
		if differsAmongInstances || changesWithDeploys {
			name.Warning = orderWarning
		}
	}
	if unrouted && m.round > 0 {
		name.Text += fmt.Sprintf("\n%d", m.round)
		name.Warning = orderWarning
	}
	if !m.scope.claim(name.Text, m) {
		name.Warning = sharedWarning
	}
	return name
}

// isSubtree reports whether a pattern may lead to another router, which sets no pattern of its own.
func isSubtree(pattern string) bool {
	return strings.HasSuffix(pattern, "/") || strings.HasSuffix(pattern, "*") || strings.HasSuffix(pattern, "...}")
}
