// Package replica is one node's copy of the run-time overrides, as a state machine without a clock, I/O or
// goroutines. Package overrides adds those.
//
// An operator's change gets its version from [Replica.Stamp]. [Replica.PrepareSet] turns it into the records
// to store, and [Replica.Commit] applies it and appends it to a change log. Peers read that log with
// [Replica.Since], and apply it with [Replica.Merge]. For each subject, the highest version wins.
//
// A removed or expired override leaves a tombstone for a day. Its serial number is remembered for
// much longer, so a node that was away learns that its copy has ended. A node drops an override only
// on such evidence, and never because a peer lacks it.
//
// An argument named now is the time on the node's monotonic clock, and wall is the system clock's.
// The package does not interpret values. See design/cluster-runtime.md for what is not promised.
package replica
