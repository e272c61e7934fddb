package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/policy"
)

// Policies returns the policies in force.
func (n *Node) Policies() *policy.Set { return n.impl().Policies() }

// ClusterPolicies returns the policies of this node, followed by those that only other members have. Why,
// PeekTarget, the resets, the overrides and ListUsage work for all of them, but checks use only the node's own.
//
// It also returns the members that have other policies which it could not read.
// It asks no member if all have the same policies.
func (n *Node) ClusterPolicies(ctx context.Context) (*policy.Set, []policy.MissingMember) {
	return n.impl().ClusterPolicies(ctx)
}

// SetPolicies replaces all policies of this node, without a pause. Checks in progress finish under
// the old policies. A waiting caller uses the new ones at its next attempt.
//
// Usage is kept: a counter is identified by the names of its policy and limit (or
// limiter.Limit.Counter), the algorithm and the period. A higher count or burst gives room at once.
// Under a lower one, a bucket is at worst empty, and a window may deny until it ends. A limit that
// set lacks keeps its counters until they expire.
//
// Run-time overrides are kept too. One for a missing policy or limit has no effect until that returns.
//
// Other nodes keep their policies. A limit travels with the check, so until all nodes have the
// same set, they share a key's counter and each applies its own limit to it.
//
// SetPolicies returns an error, and changes nothing, if set is nil or has durable limits without
// Options.DataDir. The error matches [policy.ErrNewCounter] if set would give a new counter to a
// durable limit that is in use, as a rename does, unless its policy has the StartOver that the error
// gives. It matches [policy.ErrProtected] if set would lose any durable counts of a policy that has
// Protect now. [Start] refuses the same. To find out, the node may ask the other members, which takes
// a few seconds if some are silent.
func (n *Node) SetPolicies(set *policy.Set) error { return n.impl().SetPolicies(set) }

// Explain reports for each policy whether it applies to a request with Attributes, and how. It
// charges nothing. Keys appear as fingerprints.
func (n *Node) Explain(r policy.Request) []policy.Explanation {
	return n.impl().Engine().Explain(r)
}

// InlinePolicies lists the one-line limits, and other isolated inline limits, that recent checks at any member have
// declared. Their names work as policy names in PeekTarget, the resets and the overrides. It returns at most 1,000.
func (n *Node) InlinePolicies(ctx context.Context) []policy.Inline {
	return n.impl().InlinePolicies(ctx)
}

// OverrideSilences says for how long each one-line limit that has overrides has had no check. It returns
// nothing while a member does not answer.
func (n *Node) OverrideSilences(ctx context.Context) []policy.Silence {
	return n.impl().OverrideSilences(ctx)
}

// InlineDecisions returns how many checks of such limits this node has answered, by the limit's name and
// then by "allowed", "denied" or "error". Names beyond 500 are counted under "(other)".
func (n *Node) InlineDecisions() map[string]map[string]uint64 { return n.impl().InlineDecisions() }
