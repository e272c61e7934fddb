package cluster

import "time"

// Status is a snapshot of a node's health. Counts of events run from the node's start.
// Later versions may add fields.
type Status struct {
	// Ready is the Ready field of [Node.Readiness].
	Ready bool
	// Majority is set while the node is in contact with a majority of the owners.
	Majority bool
	// UnreachableMembers counts the owners that the node has not reached for about two
	// seconds, and that have neither left nor been evicted.
	UnreachableMembers int
	// MembersLost counts the times that an owner became unreachable, or restarted
	// without leaving.
	MembersLost uint64
	// ConfigMismatches counts the other live members whose policies differ from this
	// node's. Members of versions that do not report their policies are left out.
	ConfigMismatches int
	// ClockSkew is the largest difference between this node's wall clock and a peer's,
	// less the error of measuring it, or between its wall clock and its time for windows.
	ClockSkew time.Duration

	// OnShare is set while the node is cut off from the majority, and for ten seconds
	// after it has decided a check from its share of a limit.
	OnShare bool
	// PendingUsage counts the keys with usage that was admitted from a share, and has yet
	// to be charged to their owners.
	PendingUsage int

	// ReplicationLag is the age of the oldest message that is queued for another owner
	// and not acknowledged. Changes are collected for up to 50 ms before they are queued, and a healthy
	// owner acknowledges them with its next heartbeat at the latest.
	ReplicationLag time.Duration
	// UnsyncedPartitions counts the node's partitions whose standby has no current copy.
	UnsyncedPartitions int
	// HandoffsIn and HandoffsOut count the partitions that were handed to and by the node.
	HandoffsIn, HandoffsOut uint64
	// PendingIn and PendingOut count the partitions that it has yet to receive and hand off.
	PendingIn, PendingOut int

	// WaitingChecks is the number of checks that wait because the node is overloaded.
	WaitingChecks int
	// RefusedChecks counts those that have given up waiting.
	RefusedChecks uint64

	// DiskErrors counts the failed writes to the data directory.
	DiskErrors uint64
	// DiskFailing is set if the last write failed, the data file was removed, or a write
	// in the last ten seconds was too slow for a check.
	DiskFailing bool

	// OwnedKeys, ReplicaKeys and ShareKeys count the counters in the node's three tables.
	OwnedKeys, ReplicaKeys, ShareKeys int
	// MaxKeys is the bound of each table.
	MaxKeys int
	// NonPolicyRoom is how many more counters that cannot be forgotten, such as Redis keys, may be
	// added to the owned ones outside policies. Half of MaxKeys may be reserved for policies.
	NonPolicyRoom int

	// PeerCertificateExpiry is when the first certificate in the chain of Options.TLS
	// expires, and PeerCAExpiry when the last authority does. Both are zero without it.
	PeerCertificateExpiry, PeerCAExpiry time.Time
}
