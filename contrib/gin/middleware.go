package murmurategin

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/murmurate/murmurate/httpapi"
)

// Middleware limits the requests that reach it, and aborts the chain for those it
// denies. node is a *murmurate.Node or a client of remote nodes. The arguments are
// those of [httpapi.Middleware].
//
// [httpapi.ByPathValue] reads a route parameter, and [httpapi.ByPattern] the route,
// such as /users/:id. A policy's attr:NAME is [Value] of NAME, unless opts include
// [httpapi.WithAttributes].
//
// [httpapi.WithCostAfter] sees the response as it stands when the rest of the chain
// returns. Register middleware that turns c.Errors into a response after this one.
func Middleware(node httpapi.Checker, key httpapi.Key, opts ...httpapi.Option) gin.HandlerFunc {
	opts = append([]httpapi.Option{httpapi.WithAttributes(Value)}, opts...)
	return adapt(httpapi.Middleware(node, key, opts...))
}

// adapt converts middleware of package httpapi.
func adapt(middleware func(http.Handler) http.Handler) gin.HandlerFunc {
	limited := middleware(http.HandlerFunc(serveAdmitted))
	return func(c *gin.Context) {
		x := &exchange{ResponseWriter: c.Writer, gin: c}
		original := c.Request
		c.Request = original.WithContext(context.WithValue(original.Context(), exchangeKey{}, x))
		// net/http removes the temporary files of an upload only if its own request has the form.
		defer func() { original.MultipartForm = c.Request.MultipartForm }()
		c.Request.Pattern = c.FullPath()
		for _, p := range c.Params {
			c.Request.SetPathValue(p.Key, p.Value)
		}
		limited.ServeHTTP(x, c.Request)
		if !x.admitted {
			c.Abort()
			c.Writer.WriteHeaderNow()
		}
	}
}

// Context returns the gin context of a request, for the functions given to
// [httpapi.ByFunc], [httpapi.WithCost] and other options of a [Middleware]. It returns
// nil for any other request. Gin reuses the context, so do not keep it.
func Context(r *http.Request) *gin.Context {
	if x, ok := r.Context().Value(exchangeKey{}).(*exchange); ok {
		return x.gin
	}
	return nil
}

type exchangeKey struct{}

// exchange is the state of one request, and the writer that httpapi.Middleware gets.
type exchange struct {
	gin.ResponseWriter
	gin      *gin.Context
	admitted bool
}

// LimitedRoute tells httpapi.Limit the route, such as "POST /login", or "/" if none has matched.
// Gin does not tell middleware whether it was added to that route, a group or the engine.
func (x *exchange) LimitedRoute() string {
	path := x.gin.FullPath()
	if path == "" {
		return "/"
	}
	return x.gin.Request.Method + " " + path
}

// Unwrap is for http.ResponseController.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// serveAdmitted runs the rest of the chain.
func serveAdmitted(w http.ResponseWriter, r *http.Request) {
	x := r.Context().Value(exchangeKey{}).(*exchange)
	x.admitted = true
	c := x.gin
	c.Request = r
	if w == http.ResponseWriter(x) { // no option watches the response
		c.Next()
		return
	}
	watched := &watchedWriter{ResponseWriter: x.ResponseWriter, watcher: w}
	c.Writer = watched
	defer func() { c.Writer = x.ResponseWriter }()
	c.Next()
	watched.reportStatus()
}
