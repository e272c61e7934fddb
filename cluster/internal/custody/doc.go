// Package custody implements ownership: it hands partitions off when the placement
// changes, replicates them to standbys, and fails over when an owner is unreachable.
//
// A call reaches [Owner.Do], which checks that this node holds the partition and a
// lease, and then charges the table, through the journal for a durable limit. Without
// a lease it decides from a share of the limit, or redirects the call. [Custody] runs
// the protocol in the background.
//
// Owner implements route.Local, route.Locator and fallback.Replicator. Only package
// cluster imports this one.
package custody
