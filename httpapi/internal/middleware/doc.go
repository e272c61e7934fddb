// Package middleware limits the requests to a Go program's handlers. It implements
// httpapi.Middleware and httpapi.Limit, which document the behavior.
//
// [Limiter.Serve] builds a check from the request's key, attributes and cost. It has the node
// decide the check, with a lease if a concurrency limit applies, and sets the rate limit headers.
// A response.Responder answers a denied request. An admitted one waits for any delay, and reaches the
// handler with the decision in its context. When the handler returns, Serve settles the real cost
// and releases the lease.
//
// The package does not validate its [Config]. Package httpapi does, because the messages name its
// options.
package middleware
