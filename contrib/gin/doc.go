// Package murmurategin limits requests to a gin router.
//
// [Limit] and [LimitOn] make middleware from a rate such as "5/min".
//
// [Middleware] runs [httpapi.Middleware] inside gin's handler chain, so it takes the
// same keys and options and sends the same headers and denials. It also makes gin's
// route, its parameters and the values of the gin.Context available to keys and
// policies.
package murmurategin
