// Package limitertest provides a reference implementation and conformance cases for testing
// limiters.
//
// Applications do not need this package, and its names can change in any release.
//
// [Oracle] implements the algorithms naively, in rational numbers. Tests compare a table or a whole
// cluster with it. [ReadCases] reads recorded calls with their expected results, and [Case.Run]
// replays one case against a new table. The command in the conformance directory does the same for
// whole files.
//
// The oracle has no soft limits, thresholds, growing or covering cooldowns, or pauses.
// Nothing here is meant for production use.
package limitertest
