package decide

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// overrideKeys maps fingerprints to the keys of a policy set's overrides. Without it, a lookup
// by fingerprint would miss the override and show a blocked key as free. Prefix overrides cannot
// be found this way.
type overrideKeys struct {
	set  *policy.Set
	keys map[limiter.Subject]overrideKey
}

type overrideKey struct{ policy, key string }

// acceptsFingerprint reports whether r's key may be a fingerprint, which is so only for a plain
// peek with an explicit key. If a charge accepted one, a client could spend another client's
// limit by sending its fingerprint as a key. A DefaultKey always comes from the client. For a
// request with a scope, see [policy.Scope.CheckKey].
func acceptsFingerprint(r *policy.Request) bool {
	return r.Peek && !r.Receipt && r.Key != "" && r.Scope == nil
}

// resolveFingerprint replaces a fingerprint in r.Key with the key, if a configured override has
// that key. It returns a policy.ErrInput for a malformed fingerprint.
func (e *Engine) resolveFingerprint(r *policy.Request) error {
	if r.Key == "" {
		return nil
	}
	if err := policy.CheckLookup(r.Key); err != nil {
		return err
	}

	fingerprint, isFingerprint := limiter.ParseSubject(r.Key)
	if !isFingerprint {
		return nil
	}
	override, found := e.configuredOverrideKeys()[fingerprint]
	if found && (r.Policy == "" || r.Policy == override.policy) {
		r.Key = override.key
	}
	return nil
}

// configuredOverrideKeys returns the keys of the configured overrides, by fingerprint. It
// rebuilds the map if the policies have changed.
func (e *Engine) configuredOverrideKeys() map[limiter.Subject]overrideKey {
	set := e.knownPolicies()
	if index := e.overrideKeys.Load(); index != nil && index.set == set {
		return index.keys
	}
	index := &overrideKeys{set: set, keys: make(map[limiter.Subject]overrideKey)}
	for _, p := range set.Policies() {
		for i := range p.Overrides {
			keys, _ := set.OverrideKeys(p.Name, p.Overrides[i].Key) // cannot fail for a policy of the set
			for _, key := range keys {
				if key != "" { // a prefix override has no key
					fingerprint := e.options.Identity.Subject(p.Name, key)
					index.keys[fingerprint] = overrideKey{policy: p.Name, key: key}
				}
			}
		}
	}

	e.overrideKeys.Store(index)
	return index.keys
}

// fingerprint returns the fingerprint of a's key. If byFingerprint is set, the key may already
// be one.
func (e *Engine) fingerprint(a *policy.Applied, byFingerprint bool) limiter.Subject {
	if byFingerprint {
		if s, ok := limiter.ParseSubject(a.Key); ok {
			return s
		}
	}
	return e.options.Identity.Subject(a.Plan.Namespace(), a.Key)
}

// counterSubject returns the subject under which the counters of a are stored.
func (e *Engine) counterSubject(r *policy.Request, a *policy.Applied, byFingerprint bool) limiter.Subject {
	return e.storedSubject(r, a, e.fingerprint(a, byFingerprint))
}

// storedSubject returns the subject under which the counters of a are stored, given s, the
// fingerprint of its key.
//
// A reset of a whole policy changes the subject's Hi half, which leaves the earlier
// counters behind. The owner depends on Lo alone, so it stays the same.
//
// An isolated limit is hashed again in the empty namespace, which no policy can
// have. Comparing its name with this node's policies would not be enough:
// another node, or a later reload, may have a policy of that name. Hashing the
// fingerprint instead of the key isolates lookups by fingerprint too. Unnamed
// limits need none of this, because policies cannot be named policy.InlineName.
func (e *Engine) storedSubject(r *policy.Request, a *policy.Applied, s limiter.Subject) limiter.Subject {
	name := a.Plan.Namespace()
	isolated := (r.Isolated && r.Limit != nil) || policy.IsInline(r.Policy)
	switch {
	case name == policy.InlineName:
	case isolated:
		var b [16]byte
		binary.LittleEndian.PutUint64(b[:8], s.Hi)
		binary.LittleEndian.PutUint64(b[8:], s.Lo)
		s = e.options.Identity.Subject("", string(b[:]))
	default:
		s.Hi ^= e.options.Overrides.Salt(name)
		return s
	}
	s.Hi ^= e.options.Overrides.InlineSalt(name)
	return s
}

// SubjectOf returns the fingerprint of key in the named policy, and the subject of its counters. The key
// may already be a fingerprint. The error is a policy.ErrInput.
func (e *Engine) SubjectOf(policyName, key string) (fingerprint, stored limiter.Subject, err error) {
	r := policy.Request{Policy: policyName, Key: key}
	if err := e.resolveFingerprint(&r); err != nil {
		return fingerprint, stored, err
	}
	set := e.knownPolicies()
	if policy.IsInline(policyName) { // its limits make no difference
		set, err = (&policy.Inline{Name: policyName}).Set()
		if err != nil {
			return fingerprint, stored, err
		}
	}
	o := e.matchOptions(true)
	o.Lookup = true
	applied, err := set.Apply(nil, &r, o)
	if err != nil {
		return fingerprint, stored, err
	}
	fingerprint = e.fingerprint(&applied[0], true)
	return fingerprint, e.storedSubject(&r, &applied[0], fingerprint), nil
}

// ConfiguredOverride is policy.Set.ConfiguredOverride for a target whose key may be a fingerprint.
func (e *Engine) ConfiguredOverride(t policy.Target) (policy.Override, bool) {
	r := policy.Request{Policy: t.Policy, Key: t.Key}
	if err := e.resolveFingerprint(&r); err == nil {
		t.Key = r.Key
	}
	return e.knownPolicies().ConfiguredOverride(&t)
}
