// Package replication runs the ownership core on a node. It feeds the [ownership.Machine]
// with time, peers and messages, and carries out what that asks for on the counter
// tables, the network and the disk. design/ownership.md describes the protocol.
//
// Applications do not need this package, and its names can change in any release.
//
// A check enters at [Owner.Do]. While the node has an ownership lease and no member is down, Do
// only compares the time with one atomic value and calls the table. Otherwise the published
// authority says whether to decide, redirect or refuse (authorize.go). Within 50 ms the change
// goes to the partition's replicas (replicate.go) on an ordered stream (stream.go). Conserved calls
// wait for the replicas to confirm it (confirmation.go). Package ledger decides durable calls
// (durable.go), and its records travel on the same stream (records.go).
//
// The terms are explained at the end.
//
// # Parts
//
// [Driver] steps the machine (update.go), publishes its authority (publish.go), and passes messages between
// the machine, the network (send.go, receive.go) and these parts. Each part is a type that owns its state.
// It uses only parts above it in this list, and reaches the Driver only through the interface parent.
//
//   - turbulence knows whether the cluster has just changed, so that calls should wait.
//   - holdings are the counters: the tables of both scopes, and the backlog of work on them.
//   - escrow knows whether the node has admitted conserved calls that it has yet to report to their owners.
//   - clockSync makes all nodes agree on the time at which windows begin and end.
//   - rings builds the hash rings, and ownerFollower gets the ring for a node in the client role.
//   - peers knows which owners are reachable. probes (probe.go) and exitWatch (exits.go) find out which have ended.
//   - streamSet delivers items to each peer, once and in order.
//   - handoffSender paces the copying and moving of partitions.
//   - replicator sends and applies changed counters and the ledger's records.
//   - confirmer has the replicas confirm a change.
//   - disk saves the machine's state and the partition headers.
//   - reporter logs the changes of the cluster.
//
// No part writes a field of another.
//
// # Time and I/O
//
// The parts get their time and goroutines from a [cluster.System], and do their I/O through a
// [cluster.Peer] or the ledger's store. Package ledgersim replaces those three (simulation.go), and so
// replays this code exactly from a seed. Some code never runs there, and may use package time and
// ring.Partition: the calls with ordinary limits, backups, clockSync, the client role, and the waits of a stopping node.
//
// # Locking
//
// One mutex, Driver.mu, guards the machine and all parts. A method whose name ends in Locked needs it, and so
// do the methods of the streams, inboxes, links and tables that the parts hold. Most code takes it through
// Driver.update, which also steps the machine and sends the resulting messages.
//
// Durable calls are decided under the ledger's lock. Code that needs both locks takes Driver.mu
// first. Nothing waits for the network or the disk while holding either.
//
// # Terms
//
//   - The machine, or ownership core, is the node's [ownership.Machine]. It is created from the first membership
//     view. A node in the client role has none.
//   - The authority is the machine's immutable account of which partitions this node may decide. The
//     driver publishes it, in a routing, so that checks can read it without the lock.
//   - A copy is the counters of a partition that a node holds as its owner or replica.
//   - A replica is a copy that follows the owner's. Usually a partition has one, at its standby. During
//     a handoff it can have more.
//   - A guest is a member without a disk whose vote does not count, and which gets no durable counts. The mirror
//     is the guest that is the standby of a single owner with a disk (mirror.go).
//   - A conserved call has a limit that must hold across a network split (on_cut: conserve).
//   - A stray is a leftover set of a partition's counters, such as the copy of a member that was
//     down. It is kept until it is merged into the owner's copy or discarded.
//   - A partition has a gap if it was recovered without a complete replica, so counts may be missing.
//   - A checkpoint is what the data directory saves of the ordinary counters while the node runs (saved.go). After a
//     crash, the node offers it to the owners (offer.go). A copy takes it only if it falls into the copy's hole (hole.go).
//   - Escrow is the fraction of a conserved limit that a member may spend without the owner.
//   - A scope is one of the two groups that a node can be in: the cluster itself (primary), or the
//     provisional group that one side of a long network split forms. Each has its own tables.
//   - A scope is apart while it updates copied counters that the other side of a split may also update.
//   - A partition header describes a copy or a stray. A book is the ledger's part of a partition.
//   - A lease is the ownership lease that a quorum grants to a node, unless a comment says otherwise.
//   - An ownership message is an [ownership.Message], which one machine sends to another.
//   - A transport message is what one driver posts to another: a header and any number of items.
//     An item is an ownership message, a batch of changed counters, or another kind in wire.go.
package replication
