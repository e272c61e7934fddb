// Package ownership decides which node may count each partition of the keys.
// design/ownership.md describes the protocol and argues its safety.
//
// Applications do not need this package, and its names can change in any release.
//
// A [Machine] is one node's part of the protocol. It performs no I/O, reads no
// clock and starts no goroutine. A driver feeds it events from one goroutine and
// carries out each [Output]. Checks never enter the machine: they read an
// immutable [Authority].
//
// When an owner crashes, its heartbeats stop and its lease expires (lease.go).
// A voter derives a configuration without it (reconfigure.go), and a quorum
// agrees on that (paxos.go). Every member then reports the copies it has, and the
// best copy of each orphaned partition becomes its owner (recovery.go). The new
// owner sends a snapshot to a new standby (replication.go).
//
// The code uses these terms:
//
//   - An epoch is the lifetime of one [Config], and a [Chain] is a sequence of epochs.
//   - A lease is a quorum's promise not to remove a voter before some time. A grant is one
//     voter's part of that promise. Neither is related to the leases of concurrency limits.
//   - A partition's target is the member that should own it, and its standby the member that
//     should be its replica.
//   - A [Copy] is the counters of an owner or a replica. It has a [Gap] if it may lack counts.
//   - A [Stray] is counters that get no more writes, and wait to be merged into the owner's copy.
//   - A share is the part of an available limit that a node may admit without an owner. Escrow is
//     the same for a conserved limit. To reconcile is to charge that usage to the owner later.
//
// The package holds no counters and encodes no messages. It does not defend
// against a peer that lies, or against two live processes with one [ID].
package ownership
