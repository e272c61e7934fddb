package cluster

import "time"

// MembershipStatus is a snapshot of a Membership.
//
// Deprecated: Use murmurate.Node.Status.
type MembershipStatus struct {
	// Ready is the Ready field of [Membership.Readiness].
	Ready bool
	// Majority is set if fewer than half of the owners are Unreachable.
	Majority bool
	// Unreachable counts the owners in the ring that this node has not reached for about
	// two seconds.
	Unreachable int
	// Lost counts the times that an owner became unreachable, or restarted without leaving.
	Lost uint64
	// ConfigMismatches counts the live members that gossip another ConfigDigest.
	ConfigMismatches int
	// Isolated is set if the node knows no other, because its seeds have failed since it started.
	Isolated bool
}

// Status returns a snapshot.
func (m *Membership) Status() MembershipStatus { return MembershipStatus(m.impl.Status()) }

// SetConfigDigest replaces MembershipOptions.ConfigDigest, and gossips it.
func (m *Membership) SetConfigDigest(digest uint64) { m.impl.SetConfigDigest(digest) }

// CustodyStatus is a snapshot of a Custody.
//
// Deprecated: Use murmurate.Node.Status.
type CustodyStatus struct {
	// Leasing is set if the node needs a lease from a majority to admit whole limits.
	// CutOff is set if it needs one and has none, because members are unreachable.
	Leasing, CutOff bool
	// ClockSkew is the largest difference between this node's wall clock and a peer's,
	// less the error of measuring it.
	ClockSkew time.Duration
	// ReplicationLag is the age of the oldest ordered message that is not acknowledged.
	ReplicationLag time.Duration
	// Unsynced counts the node's partitions that have a replica out of sync.
	Unsynced int
	// HandoffsIn and HandoffsOut count the partitions that were handed to and by the node.
	HandoffsIn, HandoffsOut uint64
	// PendingIn and PendingOut count the partitions that it has yet to receive and hand off.
	PendingIn, PendingOut int
}

// Status returns a snapshot.
func (c *Custody) Status() CustodyStatus { return CustodyStatus(c.impl().Stats()) }

// ShareStatus is a snapshot of a Share.
//
// Deprecated: Use murmurate.Node.Status.
type ShareStatus struct {
	// InUse is set if the share has decided a check in the last ten seconds.
	InUse bool
	// Pending counts the keys with usage to reconcile, and the unanswered calls that do so.
	Pending int
}

// Status returns a snapshot.
func (s *Share) Status() ShareStatus { return ShareStatus(s.impl().Status()) }
