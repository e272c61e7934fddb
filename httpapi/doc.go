// Package httpapi connects a rate limiter to HTTP. It has three parts:
//
//   - [Limit] and [Middleware] limit the requests to a Go program's handlers, by a rate or by policies.
//   - [Transport] paces a Go program's outgoing requests, and shares the server's pauses.
//   - [API] serves a node's JSON API to other programs and to gateways.
//
// # Middleware
//
// A [Key] selects what a request is counted by, and a [Checker] decides it under every
// matching policy. An admitted request reaches the handler with the rate limit headers set
// and the decision in its context. A denied request gets Retry-After and a problem
// (RFC 9457). [ReportCosts] and [ReportUsage] charge a cost that is known only once the handler runs.
// A misconfigured middleware admits nothing: it responds with 500 and says what to change.
//
// [ClientAddress] finds a client's address. It believes forwarding headers only from
// trusted proxies, which by default are those on the same host.
//
// # API
//
// The body of POST /v1/check is read into a pooled buffer and decoded into a
// [policy.Request], which the [Node] decides. The decision determines the status (200, the
// policy's deny status, or 503), the headers that [Fields] selects, and the JSON body.
// A batch does the same for each item. /gateway serves reverse proxies: it reconstructs the
// client's request from headers, and the status is the decision. /v1/acquire, /v1/renew and
// /v1/release manage concurrency leases, and /v1/settle replaces an estimated cost.
// /v1/admit does the work of a [Middleware] for programs in other languages. Other
// routes read and reset counters, set [Overrides], and report policies, members, health and
// metrics.
//
// A request first passes serveCaller, which checks its token and its origin, and picks the copy of the
// API that serves this caller. [API.Routes] lists the routes, each with the action that the caller must be
// permitted. For a caller with a scope, the handlers reach the node only through a scopedNode.
//
// Decoding is strict and case-sensitive. An unknown or repeated field, or a fraction in
// place of an integer, gets a problem that names the field, and nothing is charged.
// Decisions are never cacheable.
//
// The API does not listen or handle TLS. Administration needs a token, unless
// Options.OpenAdmin is set. Anyone who reaches the port may check, unless
// Options.CheckTokens is set.
package httpapi
