// Package cluster has the low-level parts that decide which node counts a key, and ask that node.
// Applications use murmurate.Start, and need only the errors, the constants, [MemberStatus] and
// [Readiness] from this package.
//
// The code that a node runs is in internal/cluster. These pages explain its design:
//
//   - docs/internals/ownership.md: how the nodes agree on the owner of each key
//   - docs/internals/cluster-runtime.md: gossip, routing, replication and shares
//   - docs/internals/ledger.md: how quotas are kept on disk
//
// # Deprecated parts
//
// The types from which a program can assemble its own node are deprecated in favor of
// murmurate.Start. They keep working, and fit together as follows.
//
// A call enters at [Router.Do]. If this node owns the call's subject, the [Owner]
// decides it from its table. Otherwise a [Peer] carries it to the owner, which decides
// it or answers with a redirect ([*ElsewhereError]), but never forwards it. If no
// owner answers in time, the router returns an [*UnreachableError], and the caller
// applies the policy's failure mode. [Share] is the mode that counts locally.
//
// [Membership] finds peers by gossip, opens sessions to them, and publishes a [View].
// [Custody] agrees with those peers on who owns each key, replicates counters, and
// hands them off. [Overrides] are the same on every node.
//
// While members reach each other, every key has one counter, so its limit is exact
// through joins and leaves. A crash can lose what the owner admitted in its last 50 ms,
// and a network split can admit more than the limit; docs/reference/guarantees.md has the bounds.
//
// These types are thin wrappers around the packages in internal/cluster, which a node uses
// directly.
package cluster
