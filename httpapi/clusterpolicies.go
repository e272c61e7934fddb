package httpapi

import (
	"cmp"
	"context"

	"github.com/murmurate/murmurate/policy"
)

// knownPolicies are the policies that an operator can name at this node.
type knownPolicies struct {
	*policy.Set
	// unread are the members that may have further ones.
	unread []policy.MissingMember
}

// clusterPolicies returns the policies of all members.
func (a *API) clusterPolicies() knownPolicies {
	set, unread := a.node.ClusterPolicies(context.Background())
	return knownPolicies{set, unread}
}

// policiesFor is clusterPolicies for a call about one policy. It asks no member about one that this node has.
func (a *API) policiesFor(name string) knownPolicies {
	own := a.node.Policies()
	_, err := own.Policy(name)
	isOwn := err == nil && name != policy.DefaultName // the built-in policy gives way to a configured one
	if isOwn || policy.IsInline(name) {
		return knownPolicies{Set: own}
	}
	return a.clusterPolicies()
}

// lacks returns a policy.ErrInput unless the named policy is known.
func (k knownPolicies) lacks(name string) error {
	_, err := k.Policy(name)
	return cmp.Or(k.mayLack(name), err)
}

// mayLack returns a policy.ErrInput if the named policy is not known, but an unread member may have it.
func (k knownPolicies) mayLack(name string) error {
	if _, err := k.Policy(name); err != nil {
		return policy.Unread(name, k.unread)
	}
	return nil
}
