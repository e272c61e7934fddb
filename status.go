package murmurate

import (
	"context"
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/ring"
)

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
// wall clocks of the members differ by more than a second.
func (n *Node) Readiness() cluster.Readiness {
	r := cluster.Readiness{Ready: true}
	if n.members != nil {
		r = n.members.Readiness()
	}
	if slow := n.engine.SlowOwners(); len(slow) > 0 {
		r.Conditions = append(r.Conditions, cluster.Condition{Name: "deadline", Detail: fmt.Sprintf(
			"checks forwarded to %s take longer than cluster.deadline (%v): raise it, or fix the network or those nodes",
			strings.Join(slow, ", "), n.options.Deadline)})
	}
	if n.custody != nil {
		if skew := n.custody.ClockSkew(); skew != "" {
			r.Conditions = append(r.Conditions, cluster.Condition{Name: "clock", Detail: skew})
		}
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
//
// A node that has spent shares while others were out of reach first has that charged,
// for which it waits 4 s at most.
func (n *Node) Drain(ctx context.Context) error {
	if n.members == nil {
		return nil
	}
	n.awaitReconciled(ctx)
	if err := n.members.Drain(ctx); err != nil {
		return err
	}
	return n.custody.Drain(ctx)
}
