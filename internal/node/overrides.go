package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/internal/node/decide"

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

// SetTargetOverride validates o, stores it for t, and starts sending it to the other nodes.
func (n *Node) SetTargetOverride(t policy.Target, o policy.Override, expiresIn time.Duration) (policy.RuntimeOverride, error) {
	if o.CIDR != "" {
		return policy.RuntimeOverride{}, &policy.InputError{Field: "override.cidr", Detail: "is for the configuration: give the network as Target.Network"}
	}
	set, warnings, err := n.prepareOverride(&t, &o)
	if err != nil {
		return policy.RuntimeOverride{}, err
	}
	o.Key = t.Key
	if t.Attributes != nil || t.Network.IsValid() {
		o.Key = "any" // CheckOverride needs one
	}
	if err := set.CheckOverride(t.Policy, &o); err != nil {
		return policy.RuntimeOverride{}, err
	}
	if expiresIn != 0 && (expiresIn < minOverrideTime || expiresIn > maxOverrideTime) {
		return policy.RuntimeOverride{}, &policy.InputError{Field: "expires_in", Detail: fmt.Sprintf(
			"must be %v to %v, or be left out for an override that lasts until it is removed", minOverrideTime, maxOverrideTime)}
	}
	if o.Layer && expiresIn == 0 && len(o.Changes) == 0 {
		return policy.RuntimeOverride{}, &policy.InputError{Field: "expires_in", Detail: "is required for a layer: say how long it lasts"}
	}
	o.Layer = o.IsLayer(expiresIn)
	o.Replace = false
	p, _ := set.Policy(t.Policy) // CheckOverride has found it
	nameChanges(p, &o)

	place, err := n.index.Place(set, &t, &o, expiresIn)
	if err != nil {
		return policy.RuntimeOverride{}, err
	}
	if place.Repeats != nil {
		result := runtimeOverride(place.Repeats, place.Beneath)
		result.Replaced = append(result.Replaced, runtimeOverride(place.Repeats, nil)) // or it would read as a second raise
		return result, nil
	}
	if len(place.Replaces) == 0 {
		if err := n.checkRoom(t.Policy); err != nil {
			return policy.RuntimeOverride{}, err
		}
	}
	value, err := place.Encode(&o, keyToStore(set, p, &t, place), time.Now())
	if err != nil {
		return policy.RuntimeOverride{}, err
	}
	if len(value) > cluster.MaxOverrideBytes {
		return policy.RuntimeOverride{}, &policy.InputError{Field: "override.limits", Detail: "take too much room: give fewer limits, with shorter names"}
	}
	record, err := n.overrides.Set(place.Subject, value, expiresIn, place.Ends()...)
	if err != nil {
		return policy.RuntimeOverride{}, closedError(err)
	}
	n.signalOverrides()
	stored, _ := overrideindex.Decode(&record) // o is valid
	o.Key = ""
	o.ID = ""
	stored.Override = o
	result := runtimeOverride(stored, place.Beneath)
	for _, r := range place.Replaces {
		result.Replaced = append(result.Replaced, runtimeOverride(r, nil))
	}
	if warning := droppedWarning(p, &o, n.replacedLimits(&t, &o, place.Replaces)); warning != "" {
		warnings = append(warnings, warning)
	}
	warnings = append(warnings, hiddenRaiseWarnings(p, &o, place.Beneath)...)
	warnings = append(warnings, n.obstacleWarnings(set, &t, &o, place)...)
	result.Warnings = warnings
	for _, warning := range warnings {
		n.options.Logger.Warn("override may not do what is meant", "policy", result.Policy, "fingerprint", result.Subject.String(), "warning", warning)
	}
	return result, nil
}

// nameChanges gives each change of o the name that its limit has in p. One without a name would otherwise
// lose its effect when the policy gets a second limit.
func nameChanges(p *policy.Policy, o *policy.Override) {
	o.Changes = slices.Clone(o.Changes)
	for i := range o.Changes {
		o.Changes[i].Name = p.ChangedLimit(o.Changes[i].Name).Name
	}
}

// checkRoom returns an error if a policy has as many overrides as there is still room for. So whatever
// one policy takes, it leaves as much for the others.
func (n *Node) checkRoom(policyName string) error {
	own := n.index.Count(policyName)
	free := max(cluster.MaxOverrides-n.overrides.Len(), 0)
	if own < free {
		return nil
	}
	return policyFullError{policyName, own, free}
}

// policyFullError is the cluster.ErrOverridesFull of checkRoom.
type policyFullError struct {
	policy    string
	own, free int
}

func (e policyFullError) Error() string {
	return fmt.Sprintf("no room for another override: policy %q has %d, and the remaining %d places are kept for other policies: "+
		"remove some, let them expire, or move lasting ones to the configuration", e.policy, e.own, e.free)
}

func (policyFullError) Unwrap() error { return cluster.ErrOverridesFull }

// ResetPolicy stores a record that starts all counters of the named policy from zero.
func (n *Node) ResetPolicy(policyName string) error {
	if !n.configures(policyName) {
		n.known.FindAgain(context.Background()) // the policy may have become protected
	}
	set, err := n.setWithCounters(context.Background(), policyName)
	if err != nil {
		return err
	}
	p, err := set.Policy(policyName)
	if err != nil {
		return err
	}
	if p.Protect {
		return fmt.Errorf("%w: a reset of all keys of policy %s cannot be undone; reset single keys, or first deploy the policy without `protect: true`",
			policy.ErrProtected, policyName)
	}
	subject, value := overrideindex.ResetRecord(policyName, n.index.RecentResets(policyName)...)
	if _, err := n.overrides.Set(subject, value, 0); err != nil {
		return closedError(err)
	}
	n.signalOverrides()
	return nil
}

// BaseOverride returns the override that a layer for t would be applied to.
func (n *Node) BaseOverride(t policy.Target) (policy.Override, bool, error) {
	found, err := n.overridesOf(&t)
	if err != nil {
		return policy.Override{}, false, err
	}
	o, ok := n.baseOverride(&t, overrideindex.Base(found))
	o.Limits = slices.Clone(o.Limits)
	o.Explicit = maps.Clone(o.Explicit)
	o.Inherited = nil // as in runtimeOverride
	return o, ok, nil
}

func (n *Node) overridesOf(t *policy.Target) ([]*overrideindex.Entry, error) {
	set, err := n.setWithOverrides(t)
	if err != nil {
		return nil, err
	}
	return n.index.Lookup(set, t)
}

// baseOverride returns the override of stored, or the configured one of t if stored is nil.
func (n *Node) baseOverride(t *policy.Target, stored *overrideindex.Entry) (policy.Override, bool) {
	if stored != nil {
		return stored.Override, true
	}
	return n.engine.ConfiguredOverride(*t)
}

// TargetOverride returns the run-time override of exactly t.
func (n *Node) TargetOverride(t policy.Target) (policy.RuntimeOverride, bool, error) {
	found, err := n.overridesOf(&t)
	if err != nil || len(found) == 0 {
		return policy.RuntimeOverride{}, false, err
	}
	return runtimeOverride(found[0], found[1:]), true, nil
}

// RemoveOverrides removes the run-time overrides of t, or only its newest layer, and reports whether there were any.
func (n *Node) RemoveOverrides(t *policy.Target, onlyLayer bool) (bool, error) {
	set, err := n.setWithOverrides(t)
	if err != nil {
		return false, err
	}
	subjects, err := n.index.Records(set, t, onlyLayer)
	if err != nil {
		return false, err
	}
	was, err := n.overrides.Remove(subjects...)
	n.signalOverrides()
	return was, closedError(err)
}

// Overrides lists the run-time overrides by policy and fingerprint, and those of one key in order of precedence.
// They have the keys that were stored with them.
func (n *Node) Overrides() []policy.RuntimeOverride { return n.listed(n.index.All()) }

// ListOverrides implements murmurate.Node.ListOverrides.
func (n *Node) ListOverrides(ctx context.Context, wanted func(policyName string) bool) []policy.RuntimeOverride {
	entries := slices.DeleteFunc(n.index.All(), func(r *overrideindex.Entry) bool { return !wanted(r.Policy()) })
	list := n.listed(entries)
	n.addStoredKeys(ctx, list)
	return list
}

// listed sorts entries, and returns them as a list shows them.
func (n *Node) listed(entries []*overrideindex.Entry) []policy.RuntimeOverride {
	slices.SortFunc(entries, overrideindex.ByKey)
	all := slices.Grow([]policy.RuntimeOverride(nil), len(entries))
	for _, r := range entries {
		o := runtimeOverride(r, nil)
		o.Key = n.listedKey(r)
		all = append(all, o)
	}
	return all
}

// OverrideCount returns the length of [Node.Overrides], without building that list.
func (n *Node) OverrideCount() int { return n.index.Len() }

// runtimeOverride describes r. If that is a layer, beneath has the overrides under it in order of precedence.
func runtimeOverride(r *overrideindex.Entry, beneath []*overrideindex.Entry) policy.RuntimeOverride {
	o := policy.RuntimeOverride{
		Policy: r.Policy(), Subject: r.Subject(), Network: r.Network(), Override: r.Override,
		Expires: r.Record.Left(), Node: r.Record.Node, Created: r.Created(),
	}
	// A caller may edit a setting and set the override again. That edit must not be ignored.
	o.Override.Inherited = nil
	o.Override.Explicit = maps.Clone(r.Override.Explicit)
	o.Override.Changes = slices.Clone(r.Override.Changes)
	if r.Override.Layer && len(beneath) > 0 {
		o.Beneath = new(runtimeOverride(beneath[0], beneath[1:]))
	}
	return o
}

// signalOverrides makes a node in the client role contact an owner now. Its sessions are
// otherwise idle, so a change would wait for the next poll.
func (n *Node) signalOverrides() {
	select {
	case n.overridesChanged <- struct{}{}:
	default:
	}
}

func closedError(err error) error {
	if errors.Is(err, cluster.ErrOverridesClosed) {
		return decide.ErrClosed
	}
	return err
}

// startOverrides loads the stored overrides, and keeps the index up to date until the node closes.
func (n *Node) startOverrides() (err error) {
	o := overrides.Options{
		Node:     n.options.Name,
		Confined: overrideindex.IsResetValue,
		Changed:  func(subjects []limiter.Subject) { n.index.Follow(n.overrides, subjects) },
		Now:      func() time.Time { return time.Unix(0, n.clock.Now().Wall) },
		Logger:   n.options.Logger,
	}
	if store := n.saved.Overrides(); store != nil {
		o.Store = store
		o.Saved, err = store.All()
		if err != nil {
			return err
		}
	}
	n.overrides = overrides.New(o)
	n.index = overrideindex.New(n.identity, n.options.Logger)
	n.index.Compile(n.Policies)
	for _, o := range n.overrides.All() {
		n.index.Follow(n.overrides, []limiter.Subject{o.Subject})
	}
	n.configureLedger(n.Policies())
	n.overrides.Start()
	n.onClose("overrides", n.overrides.Close)
	return nil
}
