package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/node/inlinelist"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// InlinePolicies returns those that any member lists.
func (n *Node) InlinePolicies(ctx context.Context) []policy.Inline {
	return inlinelist.Gather(ctx, n.calls, "")
}

// InlineDecisions returns this node's decisions of inline policies, by name and result.
func (n *Node) InlineDecisions() map[string]map[string]uint64 { return n.inline.Decisions() }

// findInline returns the named inline policy. It has no limits if no member lists it.
func (n *Node) findInline(ctx context.Context, name string) *policy.Inline {
	if policy.ValidName(strings.TrimPrefix(name, policy.InlinePrefix)) {
		if found := inlinelist.Gather(ctx, n.calls, name); len(found) > 0 {
			return &found[0]
		}
	}
	return &policy.Inline{Name: name}
}

// setWithCounters returns the set in which to find the counters of a policy. The error is a policy.ErrInput.
func (n *Node) setWithCounters(ctx context.Context, name string) (*policy.Set, error) {
	if !policy.IsInline(name) {
		return n.setWithConfigured(ctx, name)
	}
	if p := policy.Declared(ctx, name); p != nil {
		return p.Set()
	}
	p := n.findInline(ctx, name)
	set, err := p.Set()
	if err == nil && len(p.Limits) == 0 {
		return nil, &policy.InputError{Field: "policy", Detail: notListed(name), Unknown: true}
	}
	return set, err
}

// setWithOverrides is like setWithCounters, but an inline policy need not be listed. A configured one need
// not exist if t has an override, so that the overrides of a removed policy can be read and removed.
func (n *Node) setWithOverrides(t *policy.Target) (*policy.Set, error) {
	if policy.IsInline(t.Policy) {
		return n.findInline(context.Background(), t.Policy).Set()
	}
	set, err := n.setWithConfigured(context.Background(), t.Policy)
	if err == nil {
		return set, nil
	}
	if found, _ := n.index.Lookup(set, t); len(found) > 0 {
		return set, nil
	}
	return nil, err
}

func notListed(name string) string {
	return fmt.Sprintf("no running node has had a recent check of %q: murmurate why KEY shows the names under which a key is counted", name)
}

var errNoDelays = &policy.InputError{
	Field: "override.limits", Detail: "cannot be a leaky_bucket, because the callers of this limit do not wait: leave out the algorithm",
}

// prepareOverride returns the set in which to store o. For an inline policy, it names each limit of o after the one
// that it replaces, because separate checks may declare different limits under one name.
func (n *Node) prepareOverride(t *policy.Target, o *policy.Override) (set *policy.Set, warnings []string, err error) {
	if !policy.IsInline(t.Policy) {
		set, err = n.setWithConfigured(context.Background(), t.Policy)
		return set, nil, err
	}
	if _, err := netip.ParsePrefix(t.Key); err == nil {
		warnings = append(warnings, "the key looks like a network, but matches only that text: give a network as cidr")
	}
	p := n.findInline(context.Background(), t.Policy)
	if warning := deployWarning(p); warning != "" {
		warnings = append(warnings, warning)
	}
	if len(o.Limits) > 0 {
		p.Occasional = nil // a whole rate is validated against the latest limits, but a burst may be for any
	}
	if len(p.Limits) == 0 && len(o.Changes) > 0 {
		return nil, nil, &policy.InputError{Field: "policy", Detail: notListed(t.Policy) + "; or give a whole rate", Unknown: true}
	}
	if len(p.Limits) == 0 {
		warnings = append(warnings, notListed(t.Policy))
		p.Limits = o.Limits // they will replace the limits with the same periods
	}
	set, err = p.Set()
	if err != nil {
		return nil, nil, err
	}

	declared := &set.Policies()[0]
	given := *o
	o.Limits = slices.Clone(given.Limits)
	o.Explicit = nil
	o.Inherited = nil
	for i, l := range given.Limits {
		own, err := replacedName(declared, &l)
		if err != nil {
			return nil, nil, err
		}
		if l.Algorithm.Properties().Queues && !declared.Delays() {
			return nil, nil, errNoDelays
		}
		o.Limits[i].Name = own
		o.Explicit = withSettings(o.Explicit, own, given.Explicit[l.Name])
		o.Inherited = withSettings(o.Inherited, own, given.Inherited[l.Name])
	}
	return set, warnings, nil
}

// deployWarning says why the name of p may not outlast a deploy, or returns "".
func deployWarning(p *policy.Inline) string {
	var periods []time.Duration
	for _, l := range p.Limits {
		periods = append(periods, l.Period)
	}
	return routelimit.DeployWarning(strings.TrimPrefix(p.Name, policy.InlinePrefix), periods)
}

// replacedName returns the name of the limit of an inline policy that l replaces.
func replacedName(declared *policy.Policy, l *limiter.Limit) (string, error) {
	if l.Name != "" && l.Name != declared.Name {
		return l.Name, nil
	}
	var names []string
	for _, own := range declared.Limits {
		if own.Period == l.Period || len(declared.Limits) == 1 {
			return own.Name, nil
		}
		names = append(names, own.Name)
	}
	detail := "must have the period or the name of the limit to replace: " + strings.Join(names, " or ")
	return "", &policy.InputError{Field: "override.limits", Detail: detail}
}

func withSettings(byLimit map[string][]string, limit string, settings []string) map[string][]string {
	if len(settings) == 0 {
		return byLimit
	}
	if byLimit == nil {
		byLimit = make(map[string][]string)
	}
	byLimit[limit] = settings
	return byLimit
}
