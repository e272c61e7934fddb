package murmurate

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// RuntimeOverride is an override that was set at run time. It applies while its policy
// exists; see [Node.SetPolicies]. [policy.RuntimeOverride] has its fields.
type RuntimeOverride = policy.RuntimeOverride

// SetOverride gives one key of the named policy other limits, exempts it or blocks it. That takes
// precedence over the configuration and tiers. o.Key is ignored. An expiresIn of 0 means until it
// is removed. A limit is durable if the one that it replaces is; asking for a durable limit in
// place of one that is not is an error.
//
// An override that expires or has Changes is a layer, unless o.Replace is set. It is applied on top
// of the key's current overrides, which apply in full again when it ends. It replaces only those
// earlier layers that it covers for the rest of their time. Any other override replaces all that
// the key has from run time, and the result lists those.
//
// The result's Warnings and the log say if limits were dropped, or if a block, a ban or a pause
// still denies the key.
//
// key is a bare value ("k1"), a key as the policy builds it ("header:x-api-key=k1"), or its
// Fingerprint. A bare value covers every form of the key. Otherwise the override covers the given
// form, and those that the key's earlier override covered. An IPv6 address also means its /64; use
// SetTargetOverride if requests are counted by other prefix lengths.
//
// When SetOverride returns, the override is in force on this node, and on disk with
// Options.DataDir. It reaches each other node within a second, or when that is reachable again.
// If two nodes set an override for one key, the later one wins everywhere.
//
// The error is a policy.ErrInput, cluster.ErrOverridesFull, ErrClosed or a disk error. Nothing has
// changed then.
func (n *Node) SetOverride(policyName, key string, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error) {
	return n.SetTargetOverride(policy.Target{Policy: policyName, Key: key}, o, expiresIn)
}

// SetTargetOverride is SetOverride for a key, the attributes of a request, or a network.
//
// The override of a network applies to each request whose client address is in it, unless
// the request's key has an override of its own. The smallest network wins. Its limits
// apply to each key separately, not to the network as a whole.
func (n *Node) SetTargetOverride(t policy.Target, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error) {
	return n.impl().SetTargetOverride(*meant(context.Background(), t), o, expiresIn)
}

// BaseOverride returns the override that applies beneath a layer for t, and whether there is one.
// That is t's run-time override, or else the configured one. Only a configured override has a Key,
// KeyPrefix or CIDR. The error is a policy.ErrInput.
func (n *Node) BaseOverride(t policy.Target) (policy.Override, bool, error) {
	return n.impl().BaseOverride(*meant(context.Background(), t))
}

// Override returns the run-time override of a key of the named policy, and whether there is one.
// key may have any form that SetOverride accepts. If the key has layers, Override returns the
// newest, with the next override in Beneath. The error is a policy.ErrInput.
func (n *Node) Override(policyName, key string) (RuntimeOverride, bool, error) {
	return n.TargetOverride(policy.Target{Policy: policyName, Key: key})
}

// TargetOverride is Override for a key, the attributes of a request, or a network. It
// returns the override that was set for exactly that, not one for a network around it.
func (n *Node) TargetOverride(t policy.Target) (RuntimeOverride, bool, error) {
	return n.impl().TargetOverride(*meant(context.Background(), t))
}

// RemoveOverride removes a key's run-time override and its layers, and reports whether there was
// one. The removal spreads and fails as SetOverride does, but never with ErrOverridesFull.
func (n *Node) RemoveOverride(policyName, key string) (bool, error) {
	return n.RemoveTargetOverride(policy.Target{Policy: policyName, Key: key})
}

// RemoveTargetOverride is RemoveOverride for a key, the attributes of a request, or a network.
func (n *Node) RemoveTargetOverride(t policy.Target) (bool, error) {
	return n.impl().RemoveOverrides(meant(context.Background(), t), false)
}

// RemoveOverrideLayer is RemoveTargetOverride for only the newest layer of t. Those beneath it stay.
func (n *Node) RemoveOverrideLayer(t policy.Target) (bool, error) {
	return n.impl().RemoveOverrides(meant(context.Background(), t), true)
}

// Overrides lists all run-time overrides by policy and then by fingerprint, including those of
// policies that no longer exist. A layer comes directly before the override beneath it.
func (n *Node) Overrides() []RuntimeOverride { return n.impl().Overrides() }

// ListOverrides is like Overrides, but lists only the policies for which wanted returns true, and finds more keys.
// In a policy with StoreKeys, an override has a Key if it was set with one. For the others, such as those set by
// fingerprint, this asks for the key that is stored with their usage. It skips the keys whose owner does not
// answer within a few seconds.
func (n *Node) ListOverrides(ctx context.Context, wanted func(policyName string) bool) []RuntimeOverride {
	return n.impl().ListOverrides(ctx, wanted)
}
