// Package routelimit builds the limit behind middleware that is given only a rate, such as "5/min".
//
// Applications do not need this package, and its names can change in any release.
//
// The Go middleware, POST /v1/admit and POST /v1/check use it, so programs in any language share a counter
// when they give the same name, period and key. The count is not part of a counter's identity:
// changing it keeps what has been used.
//
// The limit is a sliding log, which never admits more than its count in any interval of one
// period. With a burst it is a token bucket. Callers check it as an isolated inline limit, so that no
// name reaches a policy's counters.
package routelimit
