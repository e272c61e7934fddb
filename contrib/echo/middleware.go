package murmurateecho

import (
	"context"
	"net/http"
	"net/url"

	"github.com/labstack/echo/v5"

	"github.com/murmurate/murmurate/httpapi"
)

// Middleware limits the requests that reach it. It answers a denied request itself and
// returns nil without calling the next handler. node is a *murmurate.Node or a client
// of remote nodes. The arguments are those of [httpapi.Middleware].
//
// [httpapi.ByPathValue] reads a route parameter, and [httpapi.ByPattern] the route,
// such as /users/:id. Both need Use, not Pre, which runs before the router. A policy's
// attr:NAME is [Value] of NAME, unless opts include [httpapi.WithAttributes].
//
// If an option watches the response ([httpapi.WithCostAfter], [httpapi.WithCostsAfter],
// [httpapi.WithCORS]), the middleware passes a handler's error to Echo's
// HTTPErrorHandler, so that the option sees what the client gets. It still returns the
// error. Echo then calls the error handler again, with a committed response.
func Middleware(node httpapi.Checker, key httpapi.Key, opts ...httpapi.Option) echo.MiddlewareFunc {
	opts = append([]httpapi.Option{httpapi.WithAttributes(Value)}, opts...)
	return adapt(httpapi.Middleware(node, key, opts...), nil)
}

// adapt converts middleware of package httpapi. p is nil unless that is a limit.
func adapt(middleware func(http.Handler) http.Handler, p *placement) echo.MiddlewareFunc {
	limited := middleware(http.HandlerFunc(serveAdmitted))
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c *echo.Context) error {
			x := &exchange{ResponseWriter: c.Response(), echo: c, next: next, placement: p}
			original := c.Request()
			r := original.WithContext(context.WithValue(original.Context(), exchangeKey{}, x))
			c.SetRequest(r)
			// net/http removes the temporary files of an upload only if its own request has the form.
			defer func() { original.MultipartForm = c.Request().MultipartForm }()
			r.Pattern = c.Path()
			for _, p := range c.PathValues() {
				r.SetPathValue(p.Name, decoded(r.URL, p.Value))
			}
			limited.ServeHTTP(x, r)
			return x.err
		}
	}
}

// decoded returns a route parameter without percent-encoding. Echo leaves it in if the
// path is spelled unusually, which would give /users/%61na and /users/ana separate limits.
func decoded(u *url.URL, value string) string {
	if u.RawPath == "" {
		return value
	}
	if plain, err := url.PathUnescape(value); err == nil {
		return plain
	}
	return value
}

// Context returns the Echo context of a request, for the functions given to
// [httpapi.ByFunc], [httpapi.WithCost] and other options of a [Middleware]. It returns
// nil for any other request. Echo reuses the context, so do not keep it.
func Context(r *http.Request) *echo.Context {
	if x, ok := r.Context().Value(exchangeKey{}).(*exchange); ok {
		return x.echo
	}
	return nil
}

// serveAdmitted runs the rest of the chain.
func serveAdmitted(w http.ResponseWriter, r *http.Request) {
	x := r.Context().Value(exchangeKey{}).(*exchange)
	c := x.echo
	c.SetRequest(r)
	if w == http.ResponseWriter(x) { // no option watches the response
		x.err = x.next(c)
		return
	}
	// c.JSON stores its status in the nearest echo.Response, so w needs one in front of it.
	watched := echo.NewResponse(w, c.Logger())
	c.SetResponse(watched)
	defer func() {
		if !x.finished {
			c.SetResponse(x.ResponseWriter)
		}
	}()
	x.err = x.next(c)
	if x.err != nil {
		c.Echo().HTTPErrorHandler(c, x.err)
		x.finished = watched.Committed
	}
}
