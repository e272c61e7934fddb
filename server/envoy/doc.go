// Package envoy adds Envoy's rate limit service to package server. Import it for its side effect:
//
//	import _ "github.com/murmurate/murmurate/server/envoy"
//
// A server then answers ShouldRateLimit on grpc.listen, with the tokens and certificates of its
// HTTP API, and adds /json and /healthcheck to that API. The rules come from grpc.domains_dir or
// grpc.xds. The package is separate so that other programs do not link gRPC. Its names can change in
// any release.
//
// # One call
//
// The service behaves as envoyproxy/ratelimit ("upstream") does.
// A call to ShouldRateLimit, or to /json, goes through these steps:
//
//  1. admit.go checks the token and the size of the request.
//  2. match.go finds each descriptor's rule or override, and drops replaced rules.
//  3. count.go charges plain counters. For rules with an algorithm and for all-or-nothing
//     charging, limits.go asks the limiter instead.
//  4. report.go tells the metrics and the span, and response.go builds the answer.
//
// Package rules loads and matches the rules. docs/reference/envoy.md describes the behavior.
package envoy
