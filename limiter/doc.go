// Package limiter defines rate limits and implements the algorithms that enforce them.
//
// # What applications need
//
// Applications use this package to describe limits and to read results. They run checks with
// [github.com/murmurate/murmurate] or [github.com/murmurate/murmurate/client].
//
//   - A [Limit] says how much a key may spend. [PerSecond], [PerMinute], [PerHour], [PerDay]
//     and [Per] build a rate. The example of Limit shows a quota and a concurrency limit.
//   - An [Algorithm] selects how a limit counts.
//   - A [Result] is one limit's answer to a check, and its [Source] says who decided.
//
// For example, this limit admits 100 requests a minute, and up to 20 at once:
//
//	limit := limiter.PerMinute(100).WithBurst(20)
//
// Most other names, including [Table] and [Call], belong to the in-memory counter store inside
// each node, which the rest of this comment describes. Methods and fields that are marked "for the
// node's own use" or "cannot be used outside this module" are not for applications. They are
// exported only because other packages of the node need them, and can change in any release.
//
// # How a call is decided
//
// Suppose that an application checks the key "alice" against the limit above.
//
//  1. The node builds a Call whose operation is [Take]. The call has a [Subject], which is the
//     fingerprint of "alice", and a [Charge] for each limit, here with a cost of 1.
//  2. The node that owns the subject passes the call and the current time to [Table.Do].
//  3. Do locks the shard, a part of the table, that has all counters of the subject.
//  4. It looks up the counter of each limit, and runs the limit's algorithm on it. A new key has
//     no counter, which means that it has spent nothing.
//  5. If every limit admits the call, Do charges them all. Otherwise it charges none.
//  6. Do fills in one Result per limit. Alice's first call is allowed, with 19 units remaining.
//     A denial is a Result too, not an error, and says how long to wait.
//
// The algorithms use exact integer arithmetic and take the time as an argument. A counter
// stores the units spent rather than the units left, so a new count or burst takes effect
// at once and keeps past usage. Lowering a bucket's limit can leave it without tokens, but does
// not put it into debt.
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
// node's table forgets little used counters when it is full; see [TableOptions.Forget].
package limiter
