// Package rules holds the rate limit rules of envoyproxy/ratelimit ("upstream")
// and finds the rule for a descriptor.
//
// Applications do not need this package, and its names can change in any release.
//
// [Parse] turns a file into a [Config]; package xds makes the same from a
// resource. [New] checks configs and compiles them into an immutable [Set].
// A [Watch] does both for a directory, and tells when to do it again.
// For each descriptor of a request, [Match] walks the request's [Domain] to a
// [Rule] and names the counter.
//
// The package does not count, and it knows neither gRPC nor protobuf. What
// involves several descriptors, such as replaces and quotas, is left to the caller.
package rules
