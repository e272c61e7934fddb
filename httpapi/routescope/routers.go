package routescope

import (
	"regexp"
	"runtime"
	"strings"
)

const chiPackage = "github.com/go-chi/chi"

// chiCall is the method of chi's Mux, such as "Post" or "Handle", that wraps a handler in a limit.
// It is "" for a limit around a whole router, and for one that chi does not apply. chi puts no
// method in a request's pattern, so this is how a limit learns the method of its route.
type chiCall string

const (
	chiHandle chiCall = "Handle" // the route takes any method
	chiMethod chiCall = "Method" // the route takes the one method that is its argument
	chiMount  chiCall = "Mount"  // it wraps one subtree three times, for its spellings
)

// isRoute reports whether the limit is on a single route.
func (c chiCall) isRoute() bool { return c != "" && c != chiMount }

// method returns the HTTP method that the call's name declares, or "".
func (c chiCall) method() string {
	if c == chiMethod || strings.HasPrefix(string(c), string(chiHandle)) {
		return ""
	}
	return strings.ToUpper(string(c))
}

// findChiCall reads the functions of chi in a call stack, innermost first.
func findChiCall(functions []string) chiCall {
	registers := false
	for _, function := range functions {
		_, method, _ := strings.Cut(function, ".(*Mux).")
		switch {
		case method == "updateRouteHandler": // the first route of a router applies what Use was given
			return ""
		case registers:
			return chiCall(method)
		case method == "handle":
			registers = true
		}
	}
	return ""
}

// routerMethod matches the entry of a router, such as "github.com/gorilla/mux.(*Router).ServeHTTP".
var routerMethod = regexp.MustCompile(`(Router|Mux)\)?\.ServeHTTP$`)

// calledByRouterWithoutPatterns reports whether the nearest router in the call stack is one that
// does not set Request.Pattern, such as gorilla/mux or httprouter.
func calledByRouterWithoutPatterns() bool {
	var counters [128]uintptr
	depth := runtime.Callers(0, counters[:])
	frames := runtime.CallersFrames(counters[:depth])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		name := frame.Function
		inChi := strings.HasPrefix(name, chiPackage)
		switch {
		case name == "net/http.(*ServeMux).ServeHTTP", inChi && strings.HasSuffix(name, ".routeHTTP"):
			return false
		case !inChi && routerMethod.MatchString(name):
			return true
		}
	}
	return false
}
