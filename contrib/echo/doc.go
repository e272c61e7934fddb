// Package murmurateecho limits requests to an Echo v5 server.
//
// [Limit] and [LimitOn] make middleware from a rate such as "5/min".
//
// [Middleware] runs [httpapi.Middleware] inside Echo's middleware chain, so it takes the
// same keys and options and sends the same headers and denials. It also makes Echo's
// route, its parameters and the values of the echo.Context available to keys and
// policies.
package murmurateecho
