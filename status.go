package murmurate

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/ring"
)

// Status is a snapshot of a node's health. Counts of events run from the node's start.
// Later versions may add fields.
type Status struct {
	// Ready is that of Readiness.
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
	// less the error of measuring it.
	ClockSkew time.Duration

	// OnShare is set while the node is cut off from the majority, and for ten seconds
	// after it has decided a check from its share of a limit.
	OnShare bool
	// PendingUsage counts the keys with usage that was admitted from a share, and has yet
	// to be charged to their owners.
	PendingUsage int

	// ReplicationLag is the age of the oldest message that is queued for another owner
	// and not acknowledged. Changes are collected for up to 20 ms before they are queued.
	ReplicationLag time.Duration
	// UnsyncedPartitions counts the node's partitions whose standby has no current copy.
	UnsyncedPartitions int
	// HandoffsIn and HandoffsOut count the partitions that were handed to and by the node.
	HandoffsIn, HandoffsOut uint64
	// PendingIn and PendingOut count the partitions that it has yet to receive and hand off.
	PendingIn, PendingOut int

	// DiskErrors counts the failed writes to the data directory.
	DiskErrors uint64
	// DiskFailing is set if the last write failed, the data file was removed, or a write
	// in the last ten seconds was too slow for a check.
	DiskFailing bool

	// OwnedKeys, ReplicaKeys and ShareKeys count the counters in the node's three tables.
	OwnedKeys, ReplicaKeys, ShareKeys int
	// MaxKeys is the bound of each table.
	MaxKeys int
	// NonPolicyRoom is how many more counters inline limits, Redis and Envoy may each add to
	// the owned ones. Half of MaxKeys may be reserved for policies.
	NonPolicyRoom int

	// PeerCertificateExpiry is when the first certificate in the chain of Options.TLS
	// expires, and PeerCAExpiry when the last authority does. Both are zero without it.
	PeerCertificateExpiry, PeerCAExpiry time.Time
}

// Status returns a snapshot of the node's health. Its cost does not depend on the number
// of keys.
func (n *Node) Status() Status {
	s := Status{
		Ready: true, Majority: true,
		OwnedKeys: n.tables.Owned.Len(), ShareKeys: n.tables.Shares.Len(), MaxKeys: n.tables.MaxKeys,
		NonPolicyRoom: n.tables.NonPolicyRoom(),
	}
	if n.tables.Replicas != nil {
		s.ReplicaKeys = n.tables.Replicas.Len()
	}
	share := n.share.Status()
	s.OnShare, s.PendingUsage = share.InUse, share.Pending+n.durableShare.Pending()
	s.DiskErrors, s.DiskFailing = n.data.DiskStatus()
	if n.certificates != nil {
		s.PeerCertificateExpiry, s.PeerCAExpiry = n.certificates.Expiry()
	}
	if n.members == nil {
		return s
	}
	m, c := n.members.Status(), n.custody.Status()
	s.Ready, s.Majority = m.Ready, m.Majority
	if c.Leasing { // the lease is what limits depend on, and it follows its own quorum rules
		s.Majority, s.OnShare = !c.CutOff, s.OnShare || c.CutOff
	}
	s.UnreachableMembers, s.MembersLost, s.ConfigMismatches = m.Unreachable, m.Lost, m.ConfigMismatches
	s.ClockSkew, s.ReplicationLag, s.UnsyncedPartitions = c.ClockSkew, c.ReplicationLag, c.Unsynced
	s.HandoffsIn, s.HandoffsOut, s.PendingIn, s.PendingOut = c.HandoffsIn, c.HandoffsOut, c.PendingIn, c.PendingOut
	return s
}

// Members lists the cluster as this node sees it, itself included, by id.
func (n *Node) Members() []cluster.MemberStatus {
	if n.members == nil {
		return []cluster.MemberStatus{{
			Member:    cluster.Member{ID: n.options.Name, Role: cluster.RoleOwner, State: cluster.StateActive, Version: n.options.Version},
			Reachable: true,
			Owned:     1,
		}}
	}
	return n.members.Members()
}

// Readiness says whether the node should receive traffic, and why not. With
// Options.DataDir there is a condition "data_dir", which does not bear on that: it
// fails if the directory cannot be written, or was written with another identity key.
// Nor does "deadline", which is present only while some owner answers most of this
// node's checks after Options.Deadline, or "clock", which is present only while the
// wall clocks of the members differ by more than a second, or "table", which is present
// only while there is no room for new counters.
func (n *Node) Readiness() cluster.Readiness {
	r := cluster.Readiness{Ready: true}
	if n.members != nil {
		r = n.members.Readiness()
	}
	if slow := n.engine.SlowOwners(); len(slow) > 0 {
		bound := latecall.Wait.String()
		if n.options.Deadline > 0 {
			bound = fmt.Sprintf("cluster.deadline (%v)", n.options.Deadline)
		}
		r.Conditions = append(r.Conditions, cluster.Condition{Name: "deadline", Detail: fmt.Sprintf(
			"checks forwarded to %s take longer than %s: give those nodes more CPU, or fix the network",
			strings.Join(slow, ", "), bound)})
	}
	if n.custody != nil {
		if skew := n.custody.ClockSkew(); skew != "" {
			r.Conditions = append(r.Conditions, cluster.Condition{Name: "clock", Detail: skew})
		}
	}
	if full := n.tables.Full(); full != "" {
		r.Conditions = append(r.Conditions, cluster.Condition{Name: "table", Detail: full})
	}
	if n.options.DataDir == "" {
		return r
	}
	c := cluster.Condition{Name: "data_dir", OK: true}
	if err := n.data.Trouble(); err != nil {
		c.OK, c.Detail = false, err.Error()
	}
	r.Conditions = append(r.Conditions, c)
	return r
}

// Digest identifies the assignment of keys to nodes: nodes with equal
// digests agree on every owner.
func (n *Node) Digest() uint64 { return n.view().Digest }

// OwnerOf is the id of the node that owns key in the named policy, empty if
// no owner is known. The error is a policy.ErrInput.
func (n *Node) OwnerOf(policyName, key string) (string, error) {
	s, err := n.engine.SubjectOf(policyName, key)
	if err != nil {
		return "", err
	}
	return n.view().OwnerID(s), nil
}

// IsAuthority reports whether this node decides for key in the named policy by its
// whole limits at the moment: as its owner, or in place of one that is lost. The error
// is a policy.ErrInput.
func (n *Node) IsAuthority(policyName, key string) (bool, error) {
	s, err := n.engine.SubjectOf(policyName, key)
	if err != nil {
		return false, err
	}
	return n.custody == nil || n.custody.Rules(ring.Partition(s.Point())), nil
}

// Fingerprint is what people are shown instead of key in the named policy:
// "fp:" and 32 hexadecimal digits. The error is a policy.ErrInput.
func (n *Node) Fingerprint(policyName, key string) (string, error) {
	s, err := n.engine.SubjectOf(policyName, key)
	if err != nil {
		return "", err
	}
	return s.String(), nil
}

// Keys is the number of counters that this node holds.
func (n *Node) Keys() int { return n.tables.Keys() }

// Failed delivers the error of a node that cannot go on, such as one whose
// name another live node bears already. Without one it never delivers.
func (n *Node) Failed() <-chan error {
	if n.members == nil {
		return nil
	}
	return n.members.Failed()
}

// Evict takes the place of a member away that is gone for good, so that its keys
// have an owner again. The errors are cluster.ErrNoMember, cluster.ErrMemberAlive
// and cluster.ErrMinority, the last of which force overrules; see
// cluster.Membership.Evict. It takes effect on every node that this one reaches.
func (n *Node) Evict(id string, force bool) error {
	if n.members == nil {
		return fmt.Errorf("%w: %q", cluster.ErrNoMember, id)
	}
	return n.members.Evict(id, force)
}

// Drain takes the node out of the ring: it is no longer ready, brings the
// counters of its keys to the others, and goes on answering checks by asking
// them. It returns when the members within reach have them, or when ctx ends.
// The handoff then continues until Close.
//
// A node that has spent shares while others were out of reach first has that charged,
// for which it waits 4 s at most.
func (n *Node) Drain(ctx context.Context) error {
	if n.members == nil {
		return nil
	}
	n.awaitReconciled(ctx)
	// Telling the members can take a second, which the handoff should not lose.
	announced := make(chan error, 1)
	go func() { announced <- n.members.Drain(ctx) }()
	return cmp.Or(n.custody.Drain(ctx), <-announced)
}
