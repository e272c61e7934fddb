// Package overload bounds the checks that a node works on at once.
//
// Without a bound, a spike starts every check at the same time. They all miss their deadline, so their
// work is undone or decided from a share. With it, the excess waits in a [Queue], where the deadline
// between nodes has not begun.
//
// A [Meter] measures how busy the node is, and [Judge] decides what becomes of a late check (judge.go).
//
// # One check
//
// The engine describes a check, or a group of checks, as a [Demand]. That may wait for two things:
//
//  1. A turn on the processor, but only while the process has fallen behind with its sockets. Turns keep
//     heartbeats and replication from waiting behind thousands of clients. A lag that the application's
//     own work causes starts none (turns.go).
//  2. Room in a window of calls in flight, if it needs another node or a disk (window.go). Batches and
//     calls that must be stored have windows of their own. Within a window, the calls that depend on the
//     same nodes form a lane, and no lane can fill the window (lane.go).
//
// In both places, policies are served in rotation (fair.go). A check that has waited too long gets
// [ErrOverloaded], unless it has only waited for an owner that answers nothing (wait.go). How long that is
// depends on its [Urgency].
//
// # What is not promised
//
//   - The keys of one policy are served in the order of arrival, so one key can delay the others.
//   - A group of checks waits as a whole, also if only one of them needs a slow node.
//   - Calls that complete or correct a check, such as settlements, do not come here at all.
package overload
