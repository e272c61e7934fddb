// Package ledger keeps the durable counts of a node: it decides their calls, and stores and
// replicates the outcome. design/ledger.md explains the design and why it is exact.
//
// Applications do not need this package, and its names can change in any release.
//
// The durable state of a partition is a [Book] of entries: counters, open receipts, call IDs and
// tickets. A check enters at [Machine.Decide], which has the counter table decide it, and collects
// the entries that change in one [Record]. The record goes to the owner's disk and to each replica,
// in order. The check is answered once all of them have stored it. If they do not in time, a further
// record rolls it back.
//
// A book has a version, so when two meet, the one that includes the other's records wins. Only books
// that had different owners at once, or that come from release 0.3, are merged by the higher count.
//
// The [Machine] has no clock, I/O or goroutine, so the simulator runs it as it is. On a node, a
// [Runner] adds those. Package ownership decides who owns and replicates a partition.
//
// The comments use these terms:
//
//   - A ticket is the number that a node gives a call. By it, an owner recognizes a call that is sent again.
//   - A void takes a check back by its ticket, because the node has given up or another policy has denied it.
//   - A call is in doubt if it has failed, but a disk may have its record.
//   - An intent lists the calls of a request with several durable policies, so that their owners can finish it.
//   - A share is the part of a limit that a node admits while it cannot reach the owner. It reconciles
//     those checks later, by sending them to the owner.
//   - A cascade is a list of limits that spill_to links.
//   - A stray is a former copy of a book, which waits to be merged or discarded.
//
// The files follow these topics:
//
//   - Entries: kind.go lists their kinds and the file of each, and key.go makes their keys.
//   - Calls: decide.go leads to check.go, settle.go, refund.go, adjust.go and reset.go.
//   - Usage: a call loads its periods in row.go, and enters its cost in their chronologies in billing.go.
//   - Records: draft.go, disk.go, replicate.go, pending.go and rollback.go.
//   - Changes of owner: holding.go, version.go and merge.go, and sum.go for separate clusters.
//   - Memory: sweep.go, evict.go and room.go.
//
// A call that fails with [cluster.ErrInDoubt] may have been applied, and a peek can show a call that
// has not been answered yet.
package ledger
