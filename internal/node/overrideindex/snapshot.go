package overrideindex

import (
	"maps"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// snapshot is the view of the run-time overrides that checks read. It is immutable and replaced as
// a whole, so that a check takes no lock.
type snapshot struct {
	identity cluster.Identity
	byPolicy map[string]*policyOverrides
	// byKey and byKeyOrFingerprint look overrides up in this snapshot. Checks that charge use byKey,
	// because a client could send a fingerprint as its key. NetworkOverride is nil if no override is
	// for a network.
	byKey, byKeyOrFingerprint policy.MatchOptions
}

// policyOverrides holds the overrides of one policy by subject. It is sharded so that a change
// copies only one small map.
type policyOverrides struct {
	count  int
	sizes  networkSizes
	shards [256]map[limiter.Subject]namedOverrides
}

// namedOverrides holds the overrides of one name.
type namedOverrides struct {
	top      *Entry                   // the one with the highest precedence
	compiled *policy.CompiledOverride // see Index.stack
}

// Entry is one override.
type Entry struct {
	// Record is the replicated record.
	Record overrides.Override
	// Override is the record's decoded value.
	Override policy.Override

	value overrideValue
	// compiled is nil if the policy is missing or the value cannot be decoded.
	compiled *policy.CompiledOverride
}

// Subject is the fingerprint of the override's key or network.
func (r *Entry) Subject() limiter.Subject { return r.subjects()[0] }

// subjects are the names of the override's key, its fingerprint first. The subject of a
// layer's record, or of an inline policy's, is not among them.
func (r *Entry) subjects() []limiter.Subject {
	if (r.Override.Layer || policy.IsInline(r.value.Policy)) && len(r.value.Also) > 0 {
		return r.value.Also
	}
	return append([]limiter.Subject{r.Record.Subject}, r.value.Also...)
}

// Limits returns each form that the override's limits have in the policy and its tiers.
func (r *Entry) Limits() []limiter.Limit {
	if policy.IsInline(r.value.Policy) {
		return r.Override.Limits
	}
	return r.compiled.Limits()
}

// Created is when the override was set, or zero if that is not known.
func (r *Entry) Created() time.Time { return r.value.created() }

// Key is the text of the override's key, or "" if that is not stored.
func (r *Entry) Key() string { return r.value.Key }

// Policy is the name of the policy that the override is for.
func (r *Entry) Policy() string { return r.value.Policy }

// Network is the size of the override's network, such as "ipv4/8". It is empty for
// the override of a key.
func (r *Entry) Network() string { return r.value.Network.String() }

// shardIndex returns the shard that holds s. Subjects are uniformly distributed.
func shardIndex(s limiter.Subject) uint8 { return uint8(s.Lo) }

func newSnapshot(identity cluster.Identity, byPolicy map[string]*policyOverrides) *snapshot {
	t := &snapshot{identity: identity, byPolicy: byPolicy}
	t.byKey.Override = func(policyName, key string) *policy.CompiledOverride { return t.find(policyName, key, false).compiled }
	t.byKeyOrFingerprint.Override = func(policyName, key string) *policy.CompiledOverride { return t.find(policyName, key, true).compiled }
	for _, keys := range byPolicy {
		if len(keys.sizes) > 0 {
			t.byKey.NetworkOverride = t.findByAddress
			t.byKeyOrFingerprint.NetworkOverride = t.findByAddress
			break
		}
	}
	return t
}

// with returns a copy of t in which name maps to r, or is removed if r is zero. An empty snapshot
// is nil, both as receiver and as result.
func (t *snapshot) with(identity cluster.Identity, name overrideName, r namedOverrides) *snapshot {
	byPolicy := make(map[string]*policyOverrides)
	if t != nil {
		byPolicy = maps.Clone(t.byPolicy)
	}
	keys := new(policyOverrides)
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
	return newSnapshot(identity, byPolicy)
}

func (k *policyOverrides) put(s limiter.Subject, r namedOverrides) {
	entries := maps.Clone(k.shards[shardIndex(s)])
	k.count -= len(entries)
	if entries == nil {
		entries = make(map[limiter.Subject]namedOverrides)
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
	k.shards[shardIndex(s)] = entries
}

// find returns the overrides of a policy's key. With allowFingerprint, key may be a fingerprint.
func (t *snapshot) find(policyName, key string, allowFingerprint bool) namedOverrides {
	keys := t.byPolicy[policyName]
	if keys == nil {
		return namedOverrides{}
	}
	var s limiter.Subject
	fingerprint := false
	if allowFingerprint {
		s, fingerprint = limiter.ParseSubject(key)
	}
	if !fingerprint {
		s = Fingerprint(t.identity, policyName, key)
	}
	return keys.shards[shardIndex(s)][s]
}

// MatchOptions returns the options with which a check finds the run-time overrides. With
// allowFingerprint, the check's key may be a fingerprint.
// The result is shared, and must not be changed.
func (ix *Index) MatchOptions(allowFingerprint bool) *policy.MatchOptions {
	t := ix.current.Load()
	switch {
	case t == nil:
		return &noOverrides
	case allowFingerprint:
		return &t.byKeyOrFingerprint
	}
	return &t.byKey
}

var noOverrides policy.MatchOptions

// runtimeRule is the policy.Explanation.Rule of a run-time override.
const runtimeRule = "override"

// AddOrigin appends to e.Rule the node on which a run-time override was set. Call it before e's
// key is replaced by its fingerprint.
func (ix *Index) AddOrigin(e *policy.Explanation) {
	t := ix.current.Load()
	if e.Rule != runtimeRule || t == nil {
		return
	}
	if r := t.find(e.Policy, e.Applied.Key, false).top; r != nil {
		e.Rule += " set on " + r.Record.Node
	}
}
