// Package diff compares two configurations.
//
// Applications do not need this package, and its names can change in any release.
//
// `murmurate config diff` reads a file into an [Outline] and sends that to a node, which calls
// [Compare] with the outline of what it runs. A reload calls Compare too, and logs the result.
// Some losses of counts are certain. Others are only possible, because they depend on what clients send.
//
// A node finds the certain losses in the same way before it runs a configuration, at a start, a reload
// and in SetPolicies. It compares a [Proposal] with the [Deployment] that it has recorded, and with those of
// the other members. [Refusal] turns two kinds of loss into an error: any loss of a protected policy, and a
// [Renewal] of a counter that is in use.
//
// An outline has a hash in place of every value that could be a secret or a client's key, and a
// [Diff] has neither. The comparison sees no counts: it says that a counter would be left behind,
// even if nobody has used it. Nor does it know which requests a match or an override selects.
package diff
