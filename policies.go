package murmurate

import (
	"github.com/murmurate/murmurate/policy"
)

// Policies returns the policies in force.
func (n *Node) Policies() *policy.Set { return n.impl().Policies() }

// SetPolicies replaces all policies of this node, without a pause. Checks in progress finish under
// the old policies. A waiting caller uses the new ones at its next attempt.
//
// Usage is kept: a counter is identified by the names of its policy and limit (or
// limiter.Limit.Counter), the algorithm and the period. A higher count or burst gives room at once.
// Under a lower one, a bucket is at worst empty, and a window may deny until it ends. A limit that
// set lacks keeps its counters until they expire; if it was durable, the node logs a warning.
//
// Run-time overrides are kept too. One for a missing policy or limit has no effect until that returns.
//
// Other nodes keep their policies. A limit travels with the check, so until all nodes have the
// same set, they share a key's counter and each applies its own limit to it.
//
// SetPolicies returns an error, and changes nothing, if set is nil or has durable limits without
// Options.DataDir.
func (n *Node) SetPolicies(set *policy.Set) error { return n.impl().SetPolicies(set) }

// Explain reports for each policy whether it applies to a request with Attributes, and how. It
// charges nothing. Keys appear as fingerprints.
func (n *Node) Explain(r policy.Request) []policy.Explanation {
	return n.impl().Engine().Explain(r)
}
