// Package limiter defines rate limits and implements the algorithms that enforce them.
//
// Most applications need only a few names from this package. A [Limit] says how much a key
// may spend. [PerSecond], [PerMinute], [PerHour], [PerDay] and [Per] build one, and an
// [Algorithm] selects how it counts:
//
//	limit := limiter.PerMinute(100).WithBurst(20)
//
// A [Result] is one limit's answer to a check, and its [Source] says who decided. To run
// checks, use [github.com/murmurate/murmurate] or [github.com/murmurate/murmurate/client].
//
// The rest of the package, including [Table] and [Call], is low-level: it is the in-memory
// counter store inside each node.
//
// # How a call is decided
//
// A Call has a [Subject], which is the fingerprint of a key, and a [Charge] for each limit.
// [Table.Do] locks the subject's shard, looks up one counter per limit, and runs each
// limit's algorithm on it. If every limit admits the call, Do charges them all; otherwise
// it charges none. Either way it fills in one Result per limit.
//
// The algorithms use exact integer arithmetic and take the time as an argument. A counter
// stores the units spent rather than the units left, so a new count or burst takes effect
// at once and keeps past usage. Lowering a bucket's limit leaves it empty at worst.
//
// # Other operations
//
//   - A hold ([Hold], [Confirm], [Cancel]) reserves units while several tables decide one
//     request.
//   - A concurrency lease ([Acquire], [Renew], [Release]) occupies a slot of a
//     [Concurrency] limit until it is released or expires.
//   - A receipt ([Settle]) lets the caller correct an estimated cost. Until then the charge
//     is called open.
//   - A cooldown ([Charge.Cooldown]) keeps a limit denying for a while after a denial, and
//     longer for a repeat offender ([Escalation]). A [Pause] denies a subject on request.
//   - [Thresholds] report once per window that a part of a limit is used.
//   - A token loan ([Loan]) lets another node spend part of a bucket locally.
//   - A partition is a subset of the subjects. It can move to another table
//     ([Table.Withdraw], [Table.Deposit]) or be replicated there ([Table.Copy],
//     [Table.Changed], [Table.Update]).
//
// # Limitations
//
// A Table does no I/O, so its counters end with the process unless the caller saves them. A
// full table never evicts a live counter. It counts new keys approximately, which may deny
// them too early ([SourceSketch]), or returns [ErrFull].
package limiter
