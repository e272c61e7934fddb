package murmurateecho

import (
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"

	"github.com/labstack/echo/v5"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
)

// Limit admits each client address at a rate such as "5/min", counted in this process. The
// arguments are those of [murmurate.Limit], and it panics if one is invalid.
//
//	e.POST("/login", login, murmurateecho.Limit("5/min"))
//
// Each route has its own counters. A limit that is passed to Use, Pre or Group counts all the
// requests that reach it together.
func Limit(rate string, opts ...httpapi.Option) echo.MiddlewareFunc {
	var p placement
	return p.watch(adapt(murmurate.Limit(rate, p.options(opts)...)))
}

// LimitOn is like [Limit], but counts in the cluster of a *murmurate.Node or a *client.Client.
func LimitOn(node httpapi.Checker, rate string, opts ...httpapi.Option) echo.MiddlewareFunc {
	var p placement
	return p.watch(adapt(httpapi.Limit(node, rate, p.options(opts)...)))
}

// placement records whether a limit is on single routes, or on an application or a group.
type placement struct{ onGroup atomic.Bool }

// options adds the option that tells the limit its route.
func (p *placement) options(opts []httpapi.Option) []httpapi.Option {
	return append([]httpapi.Option{httpapi.WithRoute(p.route)}, opts...)
}

// route returns the route as it was registered, so a method that a client invents is not part of it.
func (p *placement) route(r *http.Request) string {
	if p.onGroup.Load() {
		return ""
	}
	info := Context(r).RouteInfo()
	return info.Method + " " + info.Path
}

// watch returns limit, and notes where Echo applies it.
func (p *placement) watch(limit echo.MiddlewareFunc) echo.MiddlewareFunc {
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		if calledByUse() {
			p.onGroup.Store(true)
		}
		return limit(next)
	}
}

// calledByUse reports whether Echo's Use or Pre is among the callers. Echo applies a group's
// middleware to each route just like the route's own, so nothing else tells them apart.
func calledByUse() bool {
	var counters [32]uintptr
	depth := runtime.Callers(0, counters[:])
	frames := runtime.CallersFrames(counters[:depth])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		switch strings.TrimPrefix(frame.Function, "github.com/labstack/echo/v5.") {
		case "(*Echo).Use", "(*Echo).Pre", "(*Group).Use":
			return true
		}
	}
	return false
}
