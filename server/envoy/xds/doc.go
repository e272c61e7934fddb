// Package xds receives rate limit rules from a management server such as Envoy Gateway.
//
// Applications do not need this package, and its names can change in any release.
//
// A [Client] holds one state-of-the-world stream of the aggregated discovery service. It
// compiles each response into a rules.Set and acknowledges it, or rejects the whole response
// and tells the server why. When the stream breaks, it reconnects. It never withdraws rules
// by itself, and it does not keep them across a restart.
package xds
