package murmurate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The shortest and the longest time for which an override can be set.
const (
	minOverrideTime = time.Millisecond
	maxOverrideTime = 10 * 366 * 24 * time.Hour
)

// RuntimeOverride is an override that was set at run time. It applies while its policy
// exists; see [Node.SetPolicies].
type RuntimeOverride = policy.RuntimeOverride

// SetOverride gives one key of the named policy other limits, or none, or
// blocks it, in place of an override that was set before. It wins over the
// configuration and over tiers. o.Key is not looked at; expiresIn 0 means until
// it is removed. Limits are as durable as those that they take the place of: a
// limit that says so in the place of one that is not is an error.
//
// With o.Layer it is laid on top of the key's override instead, which applies in full again
// when the layer expires. A key has one layer: a second replaces the first, and so does an
// override that is no layer. The result lists what was replaced.
//
// key is the value alone, or as the policy makes keys, as in the overrides of
// the configuration; or its Fingerprint. Written as a value alone the override
// holds for that key however a check spells it; otherwise for the spelling that
// is given, and for those that an earlier override of that key had. It is one
// override under each of its names. An IPv6 address also means its /64; use
// SetTargetOverride if requests are counted by other prefix lengths.
//
// When SetOverride returns, the override holds on this node, and with
// Options.DataDir it is on disk. It reaches every other node within a second,
// or when it is within reach again. Of two that were set for one key on
// different nodes, the later holds everywhere.
//
// The errors are policy.ErrInput, cluster.ErrOverridesFull, ErrClosed, and what
// the disk says. Nothing has changed then.
func (n *Node) SetOverride(policyName, key string, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error) {
	return n.SetTargetOverride(policy.Target{Policy: policyName, Key: key}, o, expiresIn)
}

// SetTargetOverride is SetOverride for a key, the attributes of a request, or a network.
//
// The override of a network applies to each request whose client address is in it, unless
// the request's key has an override of its own. The smallest network wins. Its limits
// apply to each key separately, not to the network as a whole.
func (n *Node) SetTargetOverride(t policy.Target, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error) {
	if o.CIDR != "" {
		return RuntimeOverride{}, &policy.InputError{Field: "override.cidr", Detail: "is for the configuration: give the network as Target.Network"}
	}
	set := n.Policies()
	if o.Key = t.Key; t.Attributes != nil || t.Network.IsValid() {
		o.Key = "any" // CheckOverride needs one
	}
	if err := set.CheckOverride(t.Policy, &o); err != nil {
		return RuntimeOverride{}, err
	}
	if expiresIn != 0 && (expiresIn < minOverrideTime || expiresIn > maxOverrideTime) {
		return RuntimeOverride{}, &policy.InputError{Field: "expires_in", Detail: fmt.Sprintf(
			"must be %v to %v, or be left out for an override that lasts until it is removed", minOverrideTime, maxOverrideTime)}
	}
	if o.Layer && expiresIn == 0 {
		return RuntimeOverride{}, &policy.InputError{Field: "expires_in", Detail: "is required for a layer: say how long it lasts"}
	}
	place, err := n.index.Place(set, &t, o.Layer)
	if err != nil {
		return RuntimeOverride{}, err
	}
	var base policy.Override
	if o.Layer {
		base, _ = n.baseOverride(&t, place.Beneath)
	}
	value, err := place.Encode(&o, &base, time.Now())
	if err != nil {
		return RuntimeOverride{}, err
	}
	if len(value) > cluster.MaxOverrideBytes {
		return RuntimeOverride{}, &policy.InputError{Field: "override.limits", Detail: "take too much room: give fewer limits, with shorter names"}
	}
	said, err := n.overrides.Set(place.Subject, value, expiresIn, place.Ends()...)
	if err != nil {
		return RuntimeOverride{}, closedError(err)
	}
	n.tellOverrides()
	stored, _ := overrideindex.Decode(&said) // o is valid
	o.Key = ""
	stored.Override = o
	result := runtimeOverride(stored, place.Beneath)
	for _, r := range place.Replaces {
		result.Replaced = append(result.Replaced, runtimeOverride(r, nil))
	}
	return result, nil
}

// BaseOverride returns the override that a layer for t lies on, and whether there is one:
// the one that was set for t at run time, or else the one in the configuration that applies
// to t. Only the latter has a Key, KeyPrefix or CIDR. The error is a policy.ErrInput.
func (n *Node) BaseOverride(t policy.Target) (policy.Override, bool, error) {
	found, err := n.index.Lookup(n.Policies(), &t)
	if err != nil {
		return policy.Override{}, false, err
	}
	o, ok := n.baseOverride(&t, overrideindex.Base(found))
	o.Limits = slices.Clone(o.Limits)
	return o, ok, nil
}

// baseOverride returns the override of stored, or the configured one of t if stored is nil.
func (n *Node) baseOverride(t *policy.Target, stored *overrideindex.Entry) (policy.Override, bool) {
	if stored != nil {
		return stored.Override, true
	}
	return n.engine.ConfiguredOverride(*t)
}

// Override returns the override that was set for a key of the named policy at
// run time, by any of the key's names, and whether there is one. If the key has a
// layer, that is returned, with the other in Beneath. The error is a policy.ErrInput.
func (n *Node) Override(policyName, key string) (RuntimeOverride, bool, error) {
	return n.TargetOverride(policy.Target{Policy: policyName, Key: key})
}

// TargetOverride is Override for a key, the attributes of a request, or a network. It
// returns the override that was set for exactly that, not one for a network around it.
func (n *Node) TargetOverride(t policy.Target) (RuntimeOverride, bool, error) {
	found, err := n.index.Lookup(n.Policies(), &t)
	if err != nil || len(found) == 0 {
		return RuntimeOverride{}, false, err
	}
	return runtimeOverride(found[0], overrideindex.Base(found)), true, nil
}

// RemoveOverride takes back what SetOverride did for a key, by any of the key's
// names, including its layer, and reports whether there was anything. It reaches the other
// nodes as SetOverride does, and its errors are the same but for ErrOverridesFull.
func (n *Node) RemoveOverride(policyName, key string) (bool, error) {
	return n.RemoveTargetOverride(policy.Target{Policy: policyName, Key: key})
}

// RemoveTargetOverride is RemoveOverride for a key, the attributes of a request, or a network.
func (n *Node) RemoveTargetOverride(t policy.Target) (bool, error) {
	return n.removeOverrides(&t, false)
}

// RemoveOverrideLayer is RemoveTargetOverride for only the layer of t. The override beneath it stays.
func (n *Node) RemoveOverrideLayer(t policy.Target) (bool, error) {
	return n.removeOverrides(&t, true)
}

func (n *Node) removeOverrides(t *policy.Target, onlyLayers bool) (bool, error) {
	found, err := n.index.Lookup(n.Policies(), t)
	if err != nil {
		return false, err
	}
	var subjects []limiter.Subject
	for _, r := range found {
		if r.Override.Layer || !onlyLayers {
			subjects = append(subjects, r.Record.Subject)
		}
	}
	was, err := n.overrides.Remove(subjects...)
	if was {
		n.tellOverrides()
	}
	return was, closedError(err)
}

// Overrides are all overrides that were set at run time, by policy and then by
// fingerprint, those of policies that are not there (any more) among them.
// A layer comes directly before the override beneath it.
func (n *Node) Overrides() []RuntimeOverride {
	var layers, others []RuntimeOverride
	for _, r := range n.index.All() {
		if r.Override.Layer {
			layers = append(layers, runtimeOverride(r, nil))
		} else {
			others = append(others, runtimeOverride(r, nil))
		}
	}
	all := slices.Concat(layers, others)
	slices.SortStableFunc(all, func(a, b RuntimeOverride) int {
		return cmp.Or(cmp.Compare(a.Policy, b.Policy), cmp.Compare(a.Subject.Hi, b.Subject.Hi), cmp.Compare(a.Subject.Lo, b.Subject.Lo))
	})
	return all
}

// runtimeOverride describes r. If that is a layer, beneath is the override under it, or nil.
func runtimeOverride(r, beneath *overrideindex.Entry) RuntimeOverride {
	o := RuntimeOverride{
		Policy: r.Policy(), Subject: r.Subject(), Network: r.Network(), Override: r.Override,
		Expires: r.Record.Left(), Node: r.Record.Node, Created: r.Created(),
	}
	if r.Override.Layer && beneath != nil {
		o.Beneath = new(runtimeOverride(beneath, nil))
	}
	return o
}

// tellOverrides has the others told at once where that needs to be asked for.
func (n *Node) tellOverrides() {
	select {
	case n.news <- struct{}{}:
	default:
	}
}

func closedError(err error) error {
	if errors.Is(err, cluster.ErrOverridesClosed) {
		return ErrClosed
	}
	return err
}

// startOverrides takes up the overrides of the last run, and keeps them until
// the node closes.
func (n *Node) startOverrides() (err error) {
	o := cluster.OverridesOptions{
		Node:    n.options.Name,
		Changed: func(subjects []limiter.Subject) { n.index.Follow(n.overrides, subjects) },
		Logger:  n.options.Logger,
	}
	if store := n.data.Overrides(); store != nil {
		o.Store = store
		if o.Saved, err = store.All(); err != nil {
			return err
		}
	}
	n.overrides = cluster.NewOverrides(o)
	n.index = overrideindex.New(n.identity, n.options.Logger)
	n.index.Compile(n.Policies)
	for _, o := range n.overrides.All() {
		n.index.Follow(n.overrides, []limiter.Subject{o.Subject})
	}
	n.overrides.Start()
	n.onClose("overrides", n.overrides.Close)
	return nil
}
