package limiter

import "github.com/cespare/xxhash/v2"

// This file divides bounded memory among groups, so that a flood of keys in one group leaves
// room for the others. A group is a policy, an inline limit or one of Envoy's rules.

// Group returns the Charge.Group of the policy or limit with the given name. Groups are sent
// to peers, so all releases must agree on it.
func Group(name string) uint32 { return GroupOfHash(xxhash.Sum64String(name)) }

// GroupOfHash is like Group for the hash of a name, such as CounterScope.Policy. It returns 0, the
// unknown group, only for 0.
func GroupOfHash(hash uint64) uint32 {
	if hash == 0 {
		return 0
	}
	return max(uint32(hash), 1)
}
