package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/timing"
)

// Status returns a snapshot of the node's health.
func (n *Node) Status() cluster.Status {
	s := cluster.Status{
		Ready: true, Majority: true,
		OwnedKeys: n.tables.Owned.Len(), ShareKeys: n.tables.Shares.Len(), MaxKeys: n.tables.MaxKeys,
		NonPolicyRoom: n.tables.NonPolicyRoom(), ClockSkew: n.clock.Offset().Abs(),
	}
	if n.tables.Replicas != nil {
		s.ReplicaKeys = n.tables.Replicas.Len()
	}
	share := n.share.Status()
	s.OnShare = share.InUse
	s.PendingUsage = share.Pending + n.durableShare.Pending()
	s.WaitingChecks = n.Engine().Queue().Waiting()
	s.RefusedChecks = n.Engine().Queue().Refused()
	s.DiskErrors, s.DiskFailing = n.data.DiskStatus()
	if n.certificates != nil {
		s.PeerCertificateExpiry, s.PeerCAExpiry = n.certificates.Expiry()
	}
	if n.members == nil {
		return s
	}
	m := n.members.Status()
	c := n.driver.Stats()
	s.Ready = m.Ready && !n.suspended.Load()
	s.Majority = m.Majority
	if c.Leasing { // the ownership lease is what limits depend on, and it follows its own quorum rules
		s.Majority = !c.CutOff
		s.OnShare = s.OnShare || c.CutOff
	}
	s.UnreachableMembers = m.Unreachable
	s.MembersLost = m.Lost
	s.ConfigMismatches = n.policyMismatches()
	s.ClockSkew = max(s.ClockSkew, c.ClockSkew)
	s.ReplicationLag = c.ReplicationLag
	s.UnsyncedPartitions = c.Unsynced
	s.HandoffsIn = c.HandoffsIn
	s.HandoffsOut = c.HandoffsOut
	s.PendingIn = c.PendingIn
	s.PendingOut = c.PendingOut
	return s
}

// Members lists the members that this node knows, including itself, by name.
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

// clientMember finds a member in the client role by its name.
func (n *Node) clientMember(name string) (cluster.Member, bool) {
	if n.members == nil {
		return cluster.Member{}, false
	}
	return n.members.Client(name)
}

// Readiness returns the membership's readiness, with the node's own conditions added.
func (n *Node) Readiness() cluster.Readiness {
	r := cluster.Readiness{Ready: true}
	if n.members != nil {
		r = n.members.Readiness()
	}
	if n.suspended.Load() {
		r.Ready = false
		r.Conditions = append(r.Conditions, cluster.Condition{Name: "counts", Detail: "the policies may lose durable counts; see the log"})
	}
	if slow := n.engine.SlowOwners(); len(slow) > 0 {
		bound := timing.Deadline.String()
		if n.options.Deadline > 0 {
			bound = fmt.Sprintf("cluster.deadline (%v)", n.options.Deadline)
		}
		r.Conditions = append(r.Conditions, cluster.Condition{Name: "deadline", Detail: fmt.Sprintf(
			"checks forwarded to %s take longer than %s: give those nodes more CPU, or fix the network",
			strings.Join(slow, ", "), bound)})
	}
	if skew := cmp.Or(n.clusterSkew(), n.ownSkew()); skew != "" {
		r.Conditions = append(r.Conditions, cluster.Condition{Name: "clock", Detail: skew})
	}
	if full := n.tableTrouble(); full != "" {
		r.Conditions = append(r.Conditions, cluster.Condition{Name: "table", Detail: full})
	}
	if n.options.DataDir == "" {
		return r
	}
	c := cluster.Condition{Name: "data_dir", OK: true}
	if err := errors.Join(n.data.Trouble(), n.dataLoss()); err != nil {
		c.OK = false
		c.Detail = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	r.Conditions = append(r.Conditions, c)
	return r
}

// dataLoss describes what the data directory has lost, unless peers have copies of it.
func (n *Node) dataLoss() error {
	if !n.options.NoStandby && len(n.withoutGuests(n.View().Holders)) > 0 {
		return nil
	}
	return n.data.Loss()
}

// Decides reports whether this node decides for the partition with whole limits at the moment.
func (n *Node) Decides(partition int) bool { return n.driver == nil || n.driver.Rules(partition) }

// Keys returns the number of counters that this node owns or has a share of.
func (n *Node) Keys() int { return n.tables.Keys() }

// Failed delivers the error that keeps the node from staying in the cluster.
func (n *Node) Failed() <-chan error { return n.failed }

// Evict removes a member that is down from the cluster.
func (n *Node) Evict(id string, force bool) error {
	if n.members == nil {
		return fmt.Errorf("%w: %q", cluster.ErrNoMember, id)
	}
	return n.members.Evict(id, force)
}

// Drain hands the node's counters to the others, after charging its pending usage.
func (n *Node) Drain(ctx context.Context) error {
	if n.members == nil {
		return nil
	}
	n.data.NoteHandoff()
	n.awaitReconciled(ctx)
	// Telling the members can take a second, which the handoff should not lose.
	announced := make(chan error, 1)
	go func() { announced <- n.members.Drain(ctx) }()
	return cmp.Or(n.driver.Drain(ctx), <-announced)
}
