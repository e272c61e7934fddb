// Package cluster has the types that all parts of a cluster share. The code that a node runs is in the
// packages below it.
//
// Applications start a node with murmurate.Start. From this package they need only the types and errors
// with which a node describes its cluster, such as [MemberStatus], [Status] and [ErrUnreachable]. The other
// names, such as the [View] of the members, the [Peer] session and the [Clock], are for the node itself,
// and can change in any release.
//
// # Where to find what
//
//   - membership finds the other nodes, by DNS and gossip.
//   - ownership is the protocol by which the nodes agree on the owner of each key.
//   - replication runs that protocol on a node, and copies counters to their standbys.
//   - route sends a check to its key's owner, and hotkey answers frequent ones without that.
//   - share admits a node's fraction of a limit while the owner is unreachable.
//   - ledger keeps quotas and other durable counts on disk, on the owner and its standby.
//   - overrides replicates the overrides that are set at run time.
//   - clock chooses the time by which windows begin and end.
//
// design/architecture.md leads to their designs.
package cluster
