// Package hotkey is what a node remembers of keys that it asks their owners for again and
// again, so that it can answer without a hop, and never once too often.
//
//   - A denial says for how long no call of that cost or more can pass. It is repeated for
//     that long, a second at most (denial.go).
//   - A node that asks often for one token bucket borrows what it needs in 20 ms, and brings
//     back what is left. The owner counts it as spent meanwhile (lease.go, [limiter.Loan]).
//   - Such a bucket has a token again a millisecond after a denial, which is no use to
//     remember. Nodes that have emptied it leave it alone until it can lend again (ration.go).
//
// The package reads no clock and sends nothing: its user puts [Cache.Answer] before each
// call to an owner, and [Cache.Learn] behind it; an owner has [Cache.Decide]. Times are nanoseconds of a monotonic
// clock, and more than 0.
package hotkey
