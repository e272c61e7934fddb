package routescope

import (
	"fmt"
	"net/url"
	"slices"
)

// defaultHosts are the spellings of the address at which a daemon listens unless it is told otherwise.
var defaultHosts = []string{"127.0.0.1:7380", "localhost:7380", "[::1]:7380"}

// NoteServers sets [Scope.Shared] for a client of the nodes at these URLs.
func (s *Scope) NoteServers(urls []*url.URL) {
	s.Shared = slices.ContainsFunc(urls, func(u *url.URL) bool { return !slices.Contains(defaultHosts, u.Host) })
}

// refuses reports whether an unsafe name is to stop the program. A program that already serves is
// never stopped: it may be building a router for a request, or again after a reload.
func (s *Scope) refuses() bool {
	return s.Shared && !IsDisabled() && !s.served.Load() && !calledDuringRequest()
}

// ApplicationRefusal says why the program must not start with this derived name, or returns "".
func (s *Scope) ApplicationRefusal(derived string) string {
	if !isStockName(derived) || !s.refuses() {
		return ""
	}
	return fmt.Sprintf("this program has the common name %q, so it would share counters with other services of that name on the cluster: "+
		"set %s to the name of this service", derived, ApplicationVariable)
}

// StackRefusal says why the program must not start with m directly around inner, or returns "".
// Other ties show only during a request, because a router tells a limit its pattern only then.
func (m *Mount) StackRefusal(inner *Mount) string {
	if !m.resembles(inner) || !m.scope.refuses() {
		return ""
	}
	return "only their order tells this limit from another on the same handler with the same period and kind of key, " +
		"so a deploy that adds or moves a limit could give its counts and overrides to another: " +
		"name the inner one with httpapi.WithName. A limit keeps its counts if you give it the name that it has in the RateLimit header"
}
