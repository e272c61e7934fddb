// Package counter is the arithmetic of a plain counter: a signed 64-bit integer with an expiry,
// as the Redis protocol and Envoy's rate limit service need it. Unlike a limit, it has no
// maximum of its own, so an addition counts even when the caller then denies the request.
//
// A listener translates a request into [Op] values. They travel to the key's owner in a
// limiter.Call, where the table runs [Op.Apply] on the stored [State] under one lock. A node that
// cannot reach the owner runs them on a [Local] copy instead, and later sends the owner one
// [Merge] operation with what it has counted.
//
// The package reads no clock and starts no goroutine.
package counter
