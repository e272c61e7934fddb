package murmurateecho

import (
	"bufio"
	"net"
	"net/http"

	"github.com/labstack/echo/v5"
)

type exchangeKey struct{}

// exchange is the state of one request, and the writer that httpapi.Middleware gets.
type exchange struct {
	http.ResponseWriter
	echo *echo.Context
	next echo.HandlerFunc
	err  error // returned by next
	// finished is set once the response to err is complete. Later writes are dropped, or
	// an error handler that does not check Committed would send its body twice.
	finished bool

	placement *placement
}

// LimitedRoute tells httpapi.Limit the subtree of a limit that is not on a single route: "/api/*"
// for a group, "/" for the application, or "" if it is unknown.
func (x *exchange) LimitedRoute() string { return x.placement.subtree(x.echo) }

func (x *exchange) Write(p []byte) (int, error) {
	if x.finished {
		return len(p), nil
	}
	return x.ResponseWriter.Write(p)
}

// Hijack implements http.Hijacker, so that the wrapper of httpapi.Middleware does too.
func (x *exchange) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(x.ResponseWriter).Hijack()
}

// Unwrap is for http.ResponseController.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }
