package murmurate

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/ring"
)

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

// Status returns a snapshot of the node's health. Its cost does not depend on the number
// of keys.
func (n *Node) Status() Status { return Status(n.impl().Status()) }

// Forgotten returns how many counters the node has forgotten because it was full, by policy. All
// inline limits count as "inline", Envoy's rules as "envoy", and policies that the node lacks as "unknown".
func (n *Node) Forgotten() map[string]uint64 { return n.impl().Forgotten() }

// Members lists the members that this node knows, including itself, by name.
func (n *Node) Members() []cluster.MemberStatus {
	members := n.impl().Members()
	list := make([]cluster.MemberStatus, len(members))
	for i, m := range members {
		list[i] = cluster.MemberStatus{
			Member: cluster.Member{
				ID: m.ID, Incarnation: m.Incarnation, Address: m.Address, Role: cluster.Role(m.Role), State: cluster.State(m.State), Version: m.Version,
			},
			Reachable: m.Reachable, Placed: m.Placed, Owned: m.Owned,
		}
	}
	return list
}

// Readiness reports whether the node should receive traffic, and if not, why.
//
// A node with Options.Join is ready when it knows its cluster. It waits for at most 45 s while DNS
// may have given it an old answer, or while members that have its data directory's quotas are missing.
// The condition "settled" says what it waits for. The node answers checks meanwhile.
//
// The condition "setup" is present while a node with Options.DataDir is not ready because its peers
// reject its changed Label or Secret, or because it runs on a copy of a running node's directory.
//
// These conditions describe problems, but do not affect Ready:
//   - "data_dir", with Options.DataDir, fails if the directory cannot be written or was
//     written with another identity key.
//   - "deadline" is present while some owner answers most of this node's checks too late.
//   - "clock" is present while the members' wall clocks differ by more than a second.
//   - "table" is present while the node is full, and so forgets counters or refuses new keys.
func (n *Node) Readiness() cluster.Readiness {
	internal := n.impl().Readiness()
	r := cluster.Readiness{Ready: internal.Ready, Alone: internal.Alone}
	for _, c := range internal.Conditions {
		r.Conditions = append(r.Conditions, cluster.Condition(c))
	}
	return r
}

// Digest identifies the assignment of keys to nodes: nodes with equal
// digests agree on every owner.
func (n *Node) Digest() uint64 { return n.impl().View().Digest }

// OwnerOf returns the name of the node that owns key in the named policy, or "" if no owner
// is known. The error is a policy.ErrInput.
func (n *Node) OwnerOf(policyName, key string) (string, error) {
	_, s, err := n.impl().Engine().SubjectOf(policyName, key)
	if err != nil {
		return "", err
	}
	return n.impl().View().OwnerID(s), nil
}

// IsAuthority reports whether this node currently decides key in the named policy with its whole
// limits, as the owner or in place of a lost one. The error is a policy.ErrInput.
func (n *Node) IsAuthority(policyName, key string) (bool, error) {
	_, s, err := n.impl().Engine().SubjectOf(policyName, key)
	if err != nil {
		return false, err
	}
	return n.impl().Decides(ring.Partition(s.Point())), nil
}

// Fingerprint returns the text that stands for key of the named policy in output: "fp:" and 32
// hexadecimal digits. The error is a policy.ErrInput.
func (n *Node) Fingerprint(policyName, key string) (string, error) {
	s, _, err := n.impl().Engine().SubjectOf(policyName, key)
	if err != nil {
		return "", err
	}
	return s.String(), nil
}

// Keys returns the number of counters that this node holds, without replicas.
func (n *Node) Keys() int { return n.impl().Keys() }

// Evict removes a member that is gone for good, so that its keys get a new owner. It takes effect
// on every node that this one reaches.
//
// The errors are cluster.ErrNoMember, cluster.ErrMemberAlive and cluster.ErrMinority. force
// overrides the last, for the survivors of a cluster that has lost its majority. If the others are
// still running elsewhere, both sides then admit every limit in full.
func (n *Node) Evict(id string, force bool) error { return n.impl().Evict(id, force) }
