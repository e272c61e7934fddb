// Package fallback decides calls from a local share of each limit while the counters
// are unreachable, and reconciles that usage afterwards.
//
// [Share.Do] charges this node's share and records the charge as pending usage.
// [Share.Reconcile] later sends pending usage to the keys' owners, in batches, through a
// [Sender]. If this node has the counters itself, the ownership code calls
// [Share.Apply] before it decides the next call.
//
// Pending usage is kept in memory and is bounded: a crash or an overflow loses it.
package fallback
