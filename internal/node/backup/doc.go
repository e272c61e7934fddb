// Package backup copies a live cluster's quotas, receipts and run-time overrides to a file, and merges
// such a file into a cluster. docs/guides/operations.md#backups states the rules.
//
// The node that is asked coordinates. It asks every owner which partitions it has complete
// counts of, and goes on only when each partition has exactly one such owner (owners.go).
// It then reads partitions (save.go) or sends batches of counts (restore.go). An owner checks
// that it still owns what a request names; if a request fails, the coordinator asks for the
// owners again and repeats it. Requests travel on the peer connections (peer.go).
//
// A backup is not a snapshot of one instant: each partition is read at a different time.
// A restore is not atomic, but it only raises counts and adds what the cluster has never had,
// so it can be repeated. That includes the usage of an earlier cluster, of which each owner
// records how much it has added (sources.go).
package backup
