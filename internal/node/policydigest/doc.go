// Package policydigest hashes a set of policies, so that nodes can tell whether they have
// the same.
//
// Digests travel between nodes of different versions. Fields are hashed by name, and those
// at their zero value are skipped, so a field that a later version adds changes only the
// digests of the policies that use it.
package policydigest
