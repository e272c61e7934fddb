// Package suggest derives token bucket limits from access logs.
//
// [Suggest] groups the paths into routes, if asked to (routes.go). It then has the policy
// engine key and match each request, and keeps the times by client and route (traffic.go).
// The search (search.go) tries rates and bursts on those times with the limiter's exact
// arithmetic (bucket.go), until it has the tightest that deny nothing to the wanted share
// of clients. The [Result] prints as a configuration (yaml.go).
//
// The result describes one node that sees the logged requests at the logged times. It says
// nothing of how clients react to a denial. Memory grows with the number of requests.
package suggest
