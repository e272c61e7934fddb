package ledger

import "github.com/murmurate/murmurate/limiter"

// Policy is what a merge must know of a policy, because it has no call that would say it.
type Policy struct {
	// Generation and Salt are those of the policy's latest reset.
	Generation, Salt uint64
	// SpillsTo has the next limit of each limit with spill_to, by tag.
	SpillsTo map[uint64]*limiter.Limit
}

// Policies returns the node's policy with a Scope.Policy, or the zero value. It must not block.
type Policies func(policy uint64) Policy

func noPolicies(uint64) Policy { return Policy{} }

// SetPolicies gives the machine the node's policies.
func (m *Machine) SetPolicies(policies Policies) { m.policies = policies }
