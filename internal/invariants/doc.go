// Package invariants checks the invariants of central types in test builds.
//
// The checks are built in by the build tag "invariants", which CI sets. Without the tag, [Enabled]
// is a false constant, and the compiler removes a check that is written like this:
//
//	if invariants.Enabled {
//		q.checkInvariants()
//	}
//
// A check changes nothing, and is cheap enough for tests with realistic amounts of data. It states
// only what the code itself guarantees: bad input from a caller, a peer or a file gets an error.
package invariants
