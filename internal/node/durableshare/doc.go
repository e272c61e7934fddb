// Package durableshare decides durable limits from a node's share while their owner cannot,
// for policies with on_unreachable: share.
//
// [Share.Do] asks the copies that the node reaches what the key has left, charges the node's
// share, and writes the share and the pending usage to disk before it answers. The policy's
// other limits go to the ordinary share. [Share.Reconcile] numbers pending usage, stores the
// numbers, and only then sends it, so that an owner recognizes what a restarted node repeats;
// see [limiter.ForReconcile]. Usage is dropped when its window ends.
//
// An owner keeps those numbers in memory and on its standby. If it crashes while it
// charges a call, or both do before the sender has the answer, that call can count twice.
package durableshare
