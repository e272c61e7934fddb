// Package envoy serves Envoy's rate limit service, as envoyproxy/ratelimit ("upstream") does.
//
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
