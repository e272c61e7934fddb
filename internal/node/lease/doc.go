// Package lease holds the slots of concurrency limits on behalf of callers. These are
// not the leases by which nodes own partitions.
//
// [Keeper.Acquire] takes a slot in every concurrency limit that applies, and one
// goroutine renews all leases until they are released. [Keeper.Grant] returns a signed
// token instead, with which the holder renews and releases the lease at any node.
//
// A release that fails is retried for a while. After that, or after a crash, the slots
// are freed when their TTL ends.
package lease
