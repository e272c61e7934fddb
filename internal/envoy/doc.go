// Package envoy serves Envoy's rate limit service, as envoyproxy/ratelimit does.
//
// A call to ShouldRateLimit, or to /json, goes through these steps:
//
//  1. admit.go checks the token and the size of the request.
//  2. match.go finds each descriptor's rule or override, and drops replaced rules.
//  3. count.go charges the descriptors: on plain counters by default, or through the limiter for
//     rules with an algorithm and for all-or-nothing charging.
//  4. response.go and metadata.go build the answer, and report.go tells the metrics.
//
// Package rules loads and matches the rules. docs/envoy.md describes the behavior.
package envoy
