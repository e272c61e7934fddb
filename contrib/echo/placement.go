package murmurateecho

import (
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/labstack/echo/v5"

	"github.com/murmurate/murmurate/httpapi"
)

// placement records whether a limit is on single routes, on a group or on an application.
type placement struct {
	onApplication atomic.Bool
	onGroup       atomic.Bool
	routes        atomic.Int64 // how many Echo has applied the limit to
	subtrees      sync.Map     // from the path of a route to the result of findSubtree
}

// options adds the option that tells the limit its route.
func (p *placement) options(opts []httpapi.Option) []httpapi.Option {
	return append([]httpapi.Option{httpapi.WithRoute(p.route)}, opts...)
}

// route returns the route as it was registered, so a method that a client invents is not part of it.
// It returns "" for a limit on a group or an application.
func (p *placement) route(r *http.Request) string {
	if p.onGroup.Load() || p.onApplication.Load() {
		return ""
	}
	info := Context(r).RouteInfo()
	return info.Method + " " + info.Path
}

// subtree returns the result of [exchange.LimitedRoute].
func (p *placement) subtree(c *echo.Context) string {
	if p.onApplication.Load() {
		return "/"
	}
	subtree, known := p.subtrees.Load(c.Path())
	if !known {
		subtree = findSubtree(c.Echo().Router().Routes(), c.Path(), p.routes.Load())
		p.subtrees.Store(c.Path(), subtree)
	}
	return subtree.(string)
}

// findSubtree returns the pattern, such as "/api/*", of the group whose limit a request for path has
// reached, or "". limited is the number of routes that have the limit.
//
// Echo does not tell middleware its group. But each group with middleware has a route for its missing
// pages, which shows the prefix. Of nested groups, the limit's is the innermost that has enough routes.
func findSubtree(routes echo.Routes, path string, limited int64) string {
	subtree := ""
	for _, group := range routes {
		prefix, isSubtree := strings.CutSuffix(group.Path, "/*")
		isGroup := isSubtree && group.Method == echo.RouteNotFound
		if isGroup && isUnder(path, prefix) && len(group.Path) > len(subtree) && countUnder(routes, prefix) >= limited {
			subtree = group.Path
		}
	}
	if subtree == "/*" {
		return "" // nothing tells groups without a prefix apart
	}
	return subtree
}

func countUnder(routes echo.Routes, prefix string) (count int64) {
	for _, route := range routes {
		if route.Method != echo.RouteNotFound && isUnder(route.Path, prefix) {
			count++
		}
	}
	return count
}

func isUnder(path, prefix string) bool {
	return path == prefix || strings.HasPrefix(path, prefix+"/")
}

// watch returns limit, and notes where Echo applies it.
func (p *placement) watch(limit echo.MiddlewareFunc) echo.MiddlewareFunc {
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		switch callingUse() {
		case "":
			p.routes.Add(1)
		case groupUse:
			p.onGroup.Store(true)
		default:
			p.onApplication.Store(true)
		}
		return limit(next)
	}
}

const groupUse = "(*Group).Use"

// callingUse returns the name of Echo's Use or Pre if it is among the callers, or "". Echo applies a
// group's middleware to each route just like the route's own, so nothing else tells them apart.
func callingUse() string {
	var counters [32]uintptr
	depth := runtime.Callers(0, counters[:])
	frames := runtime.CallersFrames(counters[:depth])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		name := strings.TrimPrefix(frame.Function, "github.com/labstack/echo/v5.")
		switch name {
		case "(*Echo).Use", "(*Echo).Pre", groupUse:
			return name
		}
	}
	return ""
}
