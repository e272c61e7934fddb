// Package load describes how busy a node is, and decides what becomes of a check that is late.
//
// A node can be busy with few checks, because it shares its process with an application whose handlers
// use the CPU. It then reads its peers' messages late, and they look as if they had failed. So a [Meter]
// measures how long the process waits for a processor, and owners tell each other the result in their
// heartbeats. Every timeout that takes silence for a failure grows by [Load.Slack].
//
// [Judge] takes the load and a [Check], which has what is known about a late call and its key's owner. It
// says whether the call waits, is decided by its failure mode or is refused, and gives the [limiter.Cause].
// [Check.Overtime] says for how long it may wait.
//
// # What is not promised
//
//   - The load is an estimate. It decides when nodes give up on each other, but never whether an
//     ownership lease is valid.
//   - A process that gets no CPU at all cannot say that it is busy. Its peers treat it as failed.
package load
