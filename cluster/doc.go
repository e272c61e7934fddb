// Package cluster has the types, constants and errors with which a node describes its cluster, such as
// [MemberStatus], [Readiness] and [ErrUnreachable]. Applications start a node with murmurate.Start.
//
// The code that a node runs is in internal/cluster. These pages explain its design:
//
//   - docs/internals/ownership.md: how the nodes agree on the owner of each key
//   - docs/internals/cluster-runtime.md: gossip, routing, replication and shares
//   - docs/internals/ledger.md: how quotas are kept on disk
package cluster
