// Package ownership decides which node may count each partition of the keys.
// cluster/DESIGN.md describes the protocol and argues its safety.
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
// The package holds no counters and encodes no messages. It does not defend
// against a peer that lies, or against two live processes with one [ID].
package ownership
