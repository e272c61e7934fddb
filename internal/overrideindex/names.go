package overrideindex

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Lookup returns the overrides for a key, the one in force first.
func (b *Index) Lookup(set *policy.Set, policyName, key string) ([]*Entry, error) {
	subjects, err := b.subjectsOf(set, policyName, key)
	if err == nil {
		return b.find(policyName, subjects), nil
	}
	// What was set for a policy that is gone can still be looked at and removed.
	s, named := limiter.ParseSubject(key)
	if !named {
		s = b.identity.Subject(policyName, key)
	}
	if found := b.find(policyName, []limiter.Subject{s}); len(found) > 0 {
		return found, nil
	}
	return nil, err
}

// subjectsOf are all that key can mean in the named policy, first the one that
// the policy makes.
func (b *Index) subjectsOf(set *policy.Set, policyName, key string) ([]limiter.Subject, error) {
	if err := policy.CheckLookup(key); err != nil {
		return nil, err
	}
	keys, err := set.OverrideKeys(policyName, key)
	if err != nil {
		return nil, err
	}
	applied, err := set.Apply(nil, &policy.Request{Policy: policyName, Key: key}, policy.MatchOptions{})
	if err != nil {
		return nil, err
	}
	var subjects []limiter.Subject
	if s, named := limiter.ParseSubject(key); named {
		subjects = []limiter.Subject{s}
	} else {
		for _, key := range slices.Backward(keys) {
			subjects = append(subjects, b.identity.Subject(policyName, key))
		}
	}
	// A policy by global has one key, whatever it is given.
	if only := applied[0].Key; only != key && !slices.Contains(subjects, b.identity.Subject(policyName, only)) {
		return nil, &policy.InputError{Field: "key", Detail: fmt.Sprintf("policy %q counts everybody together: its only key is %q", policyName, only)}
	}
	return subjects, nil
}

// Subjects returns whom an override for key is for: first the subject that it is kept
// by, then its other names, those of earlier overrides of that key included.
// The overrides in instead, which are for another of the names, give way to it.
func (b *Index) Subjects(set *policy.Set, policyName, key string) (subjects, instead []limiter.Subject, err error) {
	if subjects, err = b.subjectsOf(set, policyName, key); err != nil {
		return nil, nil, err
	}
	found := b.find(policyName, subjects)
	if s, named := limiter.ParseSubject(key); named {
		switch other := b.keptBy(s); {
		case len(found) > 0:
			subjects = []limiter.Subject{found[0].Record.Subject, s}
		case other != nil:
			return nil, nil, &policy.InputError{Field: "key", Detail: fmt.Sprintf(
				"%v has an override in policy %q: a fingerprint belongs to one policy", s, other.value.Policy)}
		}
	}
	kept := subjects[0]
	for _, r := range found {
		subjects = append(append(subjects, r.Record.Subject), r.value.Also...)
		if r.Record.Subject != kept {
			instead = append(instead, r.Record.Subject)
		}
	}
	var once []limiter.Subject
	for _, s := range subjects {
		if !slices.Contains(once, s) {
			once = append(once, s)
		}
	}
	return once, instead, nil
}
