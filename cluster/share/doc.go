// Package share decides calls from a local share of each limit while the counters
// are unreachable, and reconciles that usage afterwards.
//
// Applications do not need this package, and its names can change in any release.
//
// [Share.Do] charges this node's share and records the charge as pending usage.
// [Share.Pass] later sends pending usage to the keys' owners, in numbered batches,
// when [Deliver] asks. A call that gets no answer is sent again under the same number, and
// the owner's table charges it once; see [limiter.ForReconcile]. If this node has the
// counters itself, the ownership code calls [Share.Apply] before it decides the next call.
//
// A share starts from what the node knows: a replica's answer (estimates.go), and the denials that
// the key's owner has sent to this node (denials.go).
//
// [Share.Undo] records a refund as pending usage too, for a call that an owner has charged
// although its caller was told otherwise.
//
// A plain counter has no share: the node counts on a copy, and reconciles that in the same way.
// Redis scripts also run on copies, but those are never reconciled.
//
// A conserved limit must hold across a network split; see [limiter.Call.Conserve]. Any other limit
// is called available here. When in doubt, this package charges conserved usage twice rather than lose it.
//
// Pending usage is bounded, and an overflow loses it. So does an exit, unless the node has a data
// directory; see [Share.Restore]. A call is not sent again once its usage has expired, nor after
// 24 hours unless it is conserved.
package share
