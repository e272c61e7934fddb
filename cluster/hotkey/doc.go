// Package hotkey lets a node decide frequent checks of a key without asking its owner, and
// without exceeding the limit. It has three mechanisms:
//
// Applications do not need this package, and its names can change in any release.
//
//   - A denial is cached until its wait ends, for at most a second. It answers calls of the
//     same or a higher cost (denial.go).
//   - A node that uses a token bucket often borrows enough tokens for 20 ms, and returns the
//     unused ones. The owner counts them as spent meanwhile (loan.go, [limiter.Loan]).
//   - The denials of a fast bucket are too short to cache. Nodes that have emptied one back
//     off until it can lend again (backoff.go).
//
// The package reads no clock and sends nothing. The router calls [Cache.Answer] before each call
// to an owner and [Cache.Learn] after it, and the owner calls [Cache.Decide]. Times are positive
// nanoseconds of a monotonic clock.
package hotkey
