// Package driver runs the ownership core on a node. It feeds the [ownership.Machine]
// with time, peers and messages, and carries out what that asks for on the counter
// tables, the network and the disk. cluster/DESIGN.md describes the protocol.
//
// A check enters at [Owner.Do]. While the node has a lease and no member is down, that
// compares the time with one atomic value and calls the table. Otherwise the published
// authority says whether to decide, redirect or refuse (Owner.authorize). Within 20 ms the
// change goes to the partition's replicas (replicate.go) on a sequenced stream
// (stream.go). Conserved calls wait for the replicas to confirm it. Package ledger decides
// durable calls (durable.go), and its records travel on the same stream (records.go).
//
// One mutex serializes the machine and everything that it changes. Durable calls are decided
// without it, under the ledger's lock, which is taken second. Nothing waits for the network or the
// disk while holding either.
//
// # Terms
//
//   - The machine is the node's [ownership.Machine]. It is created from the first membership
//     view. A node in the client role has none.
//   - A copy is the counters of a partition that a node holds as its owner or replica.
//   - A stray is a leftover set of a partition's counters, such as the copy of a member that was
//     down. It is kept until it is merged into the owner's copy or discarded.
//   - A partition has a gap if it was recovered without a complete replica, so counts may be missing.
//   - A mark is a durable count in the form of release 0.3 (marks.go).
//   - Escrow is the fraction of a conserved limit that a member may spend without the owner.
//   - A transport message is one network message between drivers: a header and any number of items.
package driver
