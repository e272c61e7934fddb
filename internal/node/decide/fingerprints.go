package decide

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// configuredKeys are the keys that the overrides of one set are for, by
// fingerprint. Who looks by fingerprint would otherwise see a blocked key as
// one that is free. Prefixes have no fingerprint: which keys begin with them
// is not to be seen from theirs.
type configuredKeys struct {
	set *policy.Set
	of  map[limiter.Subject]configuredKey
}

type configuredKey struct{ policy, key string }

// byFingerprint reports whether r may have the fingerprint that somebody saw in
// place of a key: to look, or to reset. Those who take may not, as what a
// client sends as its key would name another's counter; nor may those who only
// look for now and are charged when they settle. Nor may a DefaultKey be one,
// which is that of somebody who takes, whoever looks on their behalf.
func byFingerprint(op limiter.Op, r *policy.Request) bool {
	return op != limiter.Take && r.Key != "" && !r.Receipt
}

// spell puts the key in the place of its fingerprint in r, if the
// configuration tells it. The error is for what only begins like a fingerprint.
func (e *Engine) spell(r *policy.Request) error {
	if r.Key == "" {
		return nil
	}
	if err := policy.CheckLookup(r.Key); err != nil {
		return err
	}
	s, ok := limiter.ParseSubject(r.Key)
	if !ok {
		return nil
	}
	if c, ok := e.configured()[s]; ok && (r.Policy == "" || r.Policy == c.policy) {
		r.Key = c.key
	}
	return nil
}

// configured are the keys of the policies in force, made anew after those were
// replaced.
func (e *Engine) configured() map[limiter.Subject]configuredKey {
	set := e.policies()
	if made := e.spelled.Load(); made != nil && made.set == set {
		return made.of
	}
	made := &configuredKeys{set: set, of: make(map[limiter.Subject]configuredKey)}
	for _, p := range set.Policies() {
		for i := range p.Overrides {
			keys, _ := set.OverrideKeys(p.Name, p.Overrides[i].Key) // the policy is the set's
			for _, key := range keys {
				if key != "" { // that of a prefix
					made.of[e.options.Identity.Subject(p.Name, key)] = configuredKey{p.Name, key}
				}
			}
		}
	}
	e.spelled.Store(made)
	return made.of
}

// subject is whom a counts. named: its key may be a fingerprint.
func (e *Engine) subject(a *policy.Applied, named bool) limiter.Subject {
	if named {
		if s, ok := limiter.ParseSubject(a.Key); ok {
			return s
		}
	}
	return e.options.Identity.Subject(a.Plan.Namespace(), a.Key)
}

// counterSubject is the subject under which the counters of a are stored.
func (e *Engine) counterSubject(r *policy.Request, a *policy.Applied, named bool) limiter.Subject {
	return e.storedSubject(r, a, e.subject(a, named))
}

// storedSubject is counterSubject for a key whose fingerprint is s.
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
	if !r.Isolated || r.Limit == nil || a.Plan.Namespace() == policy.InlineName {
		s.Hi ^= e.options.Overrides.Salt(a.Plan.Namespace())
		return s
	}
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:8], s.Hi)
	binary.LittleEndian.PutUint64(b[8:], s.Lo)
	return e.options.Identity.Subject("", string(b[:]))
}

// SubjectOf is whom key stands for in the named policy, which may be its
// fingerprint. The error is a policy.ErrInput.
func (e *Engine) SubjectOf(policyName, key string) (limiter.Subject, error) {
	r := policy.Request{Policy: policyName, Key: key}
	if err := e.spell(&r); err != nil {
		return limiter.Subject{}, err
	}
	applied, err := e.policies().Apply(nil, &r, policy.MatchOptions{})
	if err != nil {
		return limiter.Subject{}, err
	}
	return e.subject(&applied[0], true), nil
}
