// Package configdiff compares two configurations.
//
// `murmurate config diff` reads a file into an [Outline] and sends that to a node, which calls
// [Compare] with the outline of what it runs. A reload calls Compare too, and logs the result.
// The part of the comparison that finds lost counts is [Lost]. A node also calls it by itself, at
// the start and in SetPolicies, with the counters that its data directory has recorded.
// [Refusal] turns the certain losses of protected policies into an error. Others are only possible,
// because they depend on what clients send. Only Compare sees the settings outside the policies, such
// as http.jwt, so those never stop a start.
//
// An outline has a hash in place of every value that could be a secret or a client's key, and a
// [Diff] has neither. The comparison sees no counts: it says that a counter would be left behind,
// even if nobody has used it. Nor does it know which requests a match or an override selects.
package configdiff
