package overrideindex

import (
	"maps"
	"net/netip"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// overruled is what checks see of the overrides that were set at run time. It
// is immutable and replaced whole, so that a check takes no lock.
type overruled struct {
	identity cluster.Identity
	byPolicy map[string]*overruledKeys
	// takes and looks are what checks ask, in the form of
	// policy.MatchOptions.Override. A fingerprint is only for those who look.
	takes, looks func(policyName, key string) *policy.CompiledOverride
	// networks is policy.MatchOptions.NetworkOverride. It is nil if no override is for a network.
	networks func(policyName string, client netip.Addr) *policy.CompiledOverride
}

// overruledKeys are the overrides of one policy by each name of their keys, in
// parts of which a change copies one.
type overruledKeys struct {
	count int
	sizes networkSizes
	parts [256]map[limiter.Subject]slot
}

// slot holds the overrides of one name.
type slot struct {
	top      *Entry                   // the one with the highest precedence
	compiled *policy.CompiledOverride // see Index.stack
}

// Entry is one override.
type Entry struct {
	// Record is the replicated record.
	Record overrides.Override
	// Override is what its value says.
	Override policy.Override

	value overrideValue
	// compiled is nil if the policy is not there, or value cannot be read.
	compiled *policy.CompiledOverride
}

// Subject is the fingerprint of the override's key or network.
func (r *Entry) Subject() limiter.Subject { return r.subjects()[0] }

// subjects are the names of the override's key, its fingerprint first. The subject of a
// layer's record is not among them.
func (r *Entry) subjects() []limiter.Subject {
	if r.Override.Layer && len(r.value.Also) > 0 {
		return r.value.Also
	}
	return append([]limiter.Subject{r.Record.Subject}, r.value.Also...)
}

// Created is when the override was set, or zero if that is not known.
func (r *Entry) Created() time.Time { return r.value.created() }

// Policy is the name of the policy that the override is for.
func (r *Entry) Policy() string { return r.value.Policy }

// Network is the size of the override's network, such as "ipv4/8". It is empty for
// the override of a key.
func (r *Entry) Network() string { return r.value.Network.String() }

// part is where s is: subjects are evenly spread.
func part(s limiter.Subject) uint8 { return uint8(s.Lo) }

func newOverruled(identity cluster.Identity, byPolicy map[string]*overruledKeys) *overruled {
	t := &overruled{identity: identity, byPolicy: byPolicy}
	t.takes = func(policyName, key string) *policy.CompiledOverride { return t.find(policyName, key, false).compiled }
	t.looks = func(policyName, key string) *policy.CompiledOverride { return t.find(policyName, key, true).compiled }
	for _, keys := range byPolicy {
		if len(keys.sizes) > 0 {
			t.networks = t.ofAddress
			break
		}
	}
	return t
}

// with is t with r in force for one name of a key, or nothing if r is zero. t
// may be nil, and so is a table that would hold nothing.
func (t *overruled) with(identity cluster.Identity, name overrideName, r slot) *overruled {
	byPolicy := make(map[string]*overruledKeys)
	if t != nil {
		byPolicy = maps.Clone(t.byPolicy)
	}
	keys := new(overruledKeys)
	if old := byPolicy[name.policy]; old != nil {
		*keys = *old
	}
	keys.put(name.subject, r)
	byPolicy[name.policy] = keys
	if keys.count == 0 {
		delete(byPolicy, name.policy)
	}
	if len(byPolicy) == 0 {
		return nil
	}
	return newOverruled(identity, byPolicy)
}

func (k *overruledKeys) put(s limiter.Subject, r slot) {
	entries := maps.Clone(k.parts[part(s)])
	k.count -= len(entries)
	if entries == nil {
		entries = make(map[limiter.Subject]slot)
	}
	if old := entries[s].top; old != nil {
		k.sizes = k.sizes.add(old.value.Network, -1)
	}
	if r.top == nil {
		delete(entries, s)
	} else {
		entries[s] = r
		k.sizes = k.sizes.add(r.top.value.Network, 1)
	}
	k.count += len(entries)
	k.parts[part(s)] = entries
}

// find returns the overrides of a key of a policy. named: the key
// may be a fingerprint.
func (t *overruled) find(policyName, key string, named bool) slot {
	keys := t.byPolicy[policyName]
	if keys == nil {
		return slot{}
	}
	var s limiter.Subject
	fingerprint := false
	if named {
		s, fingerprint = limiter.ParseSubject(key)
	}
	if !fingerprint {
		s = t.identity.Subject(policyName, key)
	}
	return keys.parts[part(s)][s]
}

// MatchOptions is what a check says of the overrides that were set at run time.
// named: its key may be a fingerprint.
func (b *Index) MatchOptions(named bool) policy.MatchOptions {
	t := b.inForce.Load()
	switch {
	case t == nil:
		return policy.MatchOptions{}
	case named:
		return policy.MatchOptions{Override: t.looks, NetworkOverride: t.networks}
	}
	return policy.MatchOptions{Override: t.takes, NetworkOverride: t.networks}
}

// runtimeRule is how policy.Explanation.Rule says that an override was set at
// run time.
const runtimeRule = "override"

// AddOrigin has e say where an override was set, while it has the key.
func (b *Index) AddOrigin(e *policy.Explanation) {
	t := b.inForce.Load()
	if e.Rule != runtimeRule || t == nil {
		return
	}
	if r := t.find(e.Policy, e.Applied.Key, false).top; r != nil {
		e.Rule += " set on " + r.Record.Node
	}
}
