package node

import (
	"context"
	"fmt"
	"maps"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/peerpolicies"
	"github.com/murmurate/murmurate/policy"
)

func (n *Node) newPolicyFinder() *peerpolicies.Finder {
	o := &n.options
	return peerpolicies.New(peerpolicies.Options{
		Own: n.Policies, Digests: n.otherDigests, Calls: n.calls,
		Encrypted: o.Secret != "" || o.TLS != (cluster.TLSFiles{}),
		Changed:   func() { n.index.Compile(n.known.Latest) },
	})
}

// announcedDigest returns the digest of set that the node gossips.
func announcedDigest(set *policy.Set) uint64 { return peerpolicies.Announced(set) }

// policyDigests returns the digests of the live members that have policies, including this node, by name.
func (n *Node) policyDigests() map[string]uint64 {
	if n.members == nil {
		return nil
	}
	digests := n.members.ConfigDigests()
	maps.DeleteFunc(digests, func(_ string, digest uint64) bool { return digest == 0 })
	return digests
}

// otherDigests returns the policyDigests that differ from this node's.
func (n *Node) otherDigests() map[string]uint64 {
	digests := n.policyDigests()
	own := digests[n.Name()]
	maps.DeleteFunc(digests, func(_ string, digest uint64) bool { return digest == own })
	return digests
}

// policyMismatches counts the members whose policies differ from this node's. Nodes without any are not compared.
func (n *Node) policyMismatches() (count int) {
	digests := n.policyDigests()
	own, hasPolicies := digests[n.Name()]
	for _, digest := range digests {
		if hasPolicies && digest != own {
			count++
		}
	}
	return count
}

// ClusterPolicies implements murmurate.Node.ClusterPolicies.
func (n *Node) ClusterPolicies(ctx context.Context) (*policy.Set, []policy.MissingMember) {
	return n.known.Find(ctx)
}

// clusterPolicies is ClusterPolicies for a caller that can do without those of a silent member.
func (n *Node) clusterPolicies() *policy.Set {
	set, _ := n.known.Find(context.Background())
	return set
}

// configures reports whether this node's own policy of that name is the one to use, whatever other members have.
func (n *Node) configures(name string) bool {
	_, err := n.Policies().Policy(name)
	return err == nil && name != policy.DefaultName // the built-in policy gives way to a configured one
}

// setWithConfigured returns a set that has the named policy if any member has it. Otherwise the error, a
// policy.ErrInput, is set if there is more to say than that the policy does not exist. The set is never nil.
func (n *Node) setWithConfigured(ctx context.Context, name string) (*policy.Set, error) {
	if n.configures(name) {
		return n.known.Latest(), nil
	}
	set, unread := n.known.Find(ctx)
	if _, err := set.Policy(name); err == nil {
		return set, nil
	}
	if p := n.findInline(ctx, policy.InlinePrefix+name); len(p.Limits) > 0 {
		detail := fmt.Sprintf("there is no policy %q; for the one-line limit of that name, write %s", name, p.Name)
		return set, &policy.InputError{Field: "policy", Detail: detail, Unknown: true}
	}
	if policy.ValidName(name) {
		return set, policy.Unread(name, unread)
	}
	return set, nil
}

// lacksPolicy returns a policy.ErrInput if only other members have the named policy.
func (n *Node) lacksPolicy(ctx context.Context, name string) error {
	if _, err := n.Policies().Policy(name); err == nil || !policy.ValidName(name) {
		return nil
	}
	set, unread := n.known.Find(ctx)
	if _, err := set.Policy(name); err != nil {
		return policy.Unread(name, unread)
	}
	detail := fmt.Sprintf("only other members have the policy %q: send this call to one of them, or give this node the policy", name)
	return &policy.InputError{Field: "policy", Detail: detail, Unknown: true}
}
