package response

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// This file lets browser scripts read the limiter's refusals and rate limit headers.
//
// For an admitted request, [Origins.Admit] exposes the rate limit headers, and [KeepExposed] keeps
// the application from overwriting that. For a refused one, [Origins.Refuse] grants access to the
// response, and may approve a preflight.
//
// They never grant access to a response of the application.

// Header names, and the bounds of their values.
const (
	AllowOrigin    = "Access-Control-Allow-Origin"
	ExposeHeaders  = "Access-Control-Expose-Headers"
	RequestMethod  = "Access-Control-Request-Method"
	RequestHeaders = "Access-Control-Request-Headers"

	// LimitHeaders are the headers of all dialects.
	LimitHeaders = "RateLimit, RateLimit-Policy, RateLimit-Limit, RateLimit-Remaining, RateLimit-Reset, " +
		"X-RateLimit-Limit, X-RateLimit-Remaining, X-RateLimit-Reset"
	// RefusalHeaders are those that a script may need from a refusal.
	RefusalHeaders = LimitHeaders + ", X-RateLimit-Status, Retry-After, X-Should-Retry, Date, WWW-Authenticate, Grpc-Status, Grpc-Message"

	// MaxEchoBytes bounds what a response repeats of a preflight.
	MaxEchoBytes = 1 << 10
)

// tokenList matches what browsers put into a preflight: a method, or header names.
var tokenList = regexp.MustCompile("^[-!#$%&'*+.^_`|~0-9A-Za-z, ]*$")

// Origins lets scripts of some origins read the limiter's responses and headers, following the
// Fetch standard. A refusal is the limiter's own response, so Origins grants access to it. An
// admitted response is the application's: Origins only exposes the rate limit headers, which has
// no effect unless the application grants access.
//
// A nil *Origins adds no headers.
type Origins struct {
	named map[string]bool // may send credentials
	all   bool
}

// NewOrigins returns nil for an empty list. It skips invalid origins and reports them.
func NewOrigins(list []string) (*Origins, error) {
	if len(list) == 0 {
		return nil, nil
	}
	c := &Origins{named: make(map[string]bool)}
	var errs []error
	for i, written := range list {
		switch origin, err := httpsyntax.ParseOrigin(written); {
		case err != nil:
			errs = append(errs, fmt.Errorf("origin %d: %w", i+1, err))
		case origin == httpsyntax.AnyOrigin:
			c.all = true
		default:
			c.named[origin] = true
		}
	}
	return c, errors.Join(errs...)
}

// grant returns the Access-Control-Allow-Origin for a request's headers, or "".
func (c *Origins) grant(request http.Header) string {
	switch origin := request["Origin"]; {
	case len(origin) != 1:
	case c.named[origin[0]]:
		return origin[0]
	case c.all:
		return httpsyntax.AnyOrigin
	}
	return ""
}

// Admit sets the CORS headers of an admitted response in h. It reports whether the request's
// origin may read the rate limit headers.
func (c *Origins) Admit(h, request http.Header) bool {
	if c == nil {
		return false
	}
	addOnce(h, "Vary", "Origin")
	if c.grant(request) == "" {
		return false
	}
	addOnce(h, ExposeHeaders, LimitHeaders)
	return true
}

// Refuse sets the headers of a refusal. It reports whether the request is a
// preflight that they approve. The response must then reach the browser with a
// 2xx status: a script cannot see the status of a preflight, only that of the
// request that follows it.
func (c *Origins) Refuse(h http.Header, method string, request http.Header) (approved bool) {
	if c == nil {
		return false
	}
	addOnce(h, "Vary", "Origin")
	origin := c.grant(request)
	switch {
	case origin == "":
		return false
	case origin != httpsyntax.AnyOrigin:
		h.Set(AllowOrigin, origin)
		h.Set("Access-Control-Allow-Credentials", "true")
	case h.Get(AllowOrigin) == "": // an outer layer's grant may include credentials
		h.Set(AllowOrigin, httpsyntax.AnyOrigin)
	}
	addOnce(h, ExposeHeaders, RefusalHeaders)
	return method == http.MethodOptions && approvePreflight(h, request, origin != httpsyntax.AnyOrigin)
}

// approvePreflight sets the headers that allow one request, and reports whether it did. The
// application is not consulted, so origins that match only "*" get only the methods that need
// no preflight.
func approvePreflight(h, request http.Header, named bool) bool {
	method := request.Get(RequestMethod)
	names := strings.Join(request.Values(RequestHeaders), ", ")
	if method == "" || len(method)+len(names) > MaxEchoBytes || !tokenList.MatchString(method+names) {
		return false
	}
	if !named && method != http.MethodGet && method != http.MethodHead && method != http.MethodPost {
		return false
	}
	h.Set("Access-Control-Allow-Methods", method)
	httpsyntax.SetHeader(h, "Access-Control-Allow-Headers", names)
	h.Set("Access-Control-Max-Age", "0") // the next preflight is for the application again
	return true
}

// Expose lets permitted scripts read one more header of a refusal.
func (c *Origins) Expose(h, request http.Header, name string) {
	if c != nil && c.grant(request) != "" {
		addOnce(h, ExposeHeaders, name)
	}
}

// addOnce appends items to a comma-separated header that does not have them
// yet. The result is one line, because some gateways copy only the first.
func addOnce(h http.Header, name, items string) {
	list := strings.Join(h[name], ", ")
	if !strings.Contains(", "+list+", ", ", "+items+", ") {
		h[name] = []string{strings.Join(append(slices.Clip(h[name]), items), ", ")}
	}
}
