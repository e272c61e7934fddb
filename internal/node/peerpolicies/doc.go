// Package peerpolicies compares a node's policies with those of the other members, and reads the ones that it lacks.
//
// Each member gossips a digest of its policies. If all agree, nothing else is sent. Otherwise, when an operator
// asks a node about a key, its [Finder] fetches the policies behind each other digest from one member, and
// keeps them for as long as a member has that digest.
//
// Those policies only serve to look up and administer counters and overrides. They never decide a check.
package peerpolicies
