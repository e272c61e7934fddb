// Package offline decides durable limits from a node's share while their owner cannot, and keeps the
// calls that the node owes to the owners: admitted checks, settlements and voids.
//
// The [Machine] has no clock, I/O or goroutine. Package durableshare runs it on a node, and the
// simulator runs it as it is. A check takes these steps:
//
//  1. [Machine.Check] decides it, and reserves its cost in memory.
//  2. [Machine.Keep] adds it to the next write. The claims of one request are kept together, so a crash
//     leaves all of them or none.
//  3. [Machine.StartWrite] and [Machine.EndWrite] enclose that write.
//  4. [Machine.Admit] makes it final, and the caller gets the answer. Until then, [Machine.Cancel] undoes it.
//  5. [Machine.Next] numbers it, and returns it for sending once the number is on disk. So the owner
//     recognizes what a restarted node sends again.
//  6. [Machine.Answered] renews the share by its cost, and records the owner's count.
//
// Each of N nodes has at most 1/N of a limit pending, and admits nothing more once an answer shows that
// the limit is spent. So all shares together add at most one limit to what the owner admits.
//
// Pending calls are on one disk only, and are lost with it.
package offline
