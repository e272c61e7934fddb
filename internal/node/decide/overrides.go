package decide

import "github.com/murmurate/murmurate/policy"

// ConfiguredOverride is policy.Set.ConfiguredOverride for a target whose key may be a fingerprint.
func (e *Engine) ConfiguredOverride(t policy.Target) (policy.Override, bool) {
	r := policy.Request{Policy: t.Policy, Key: t.Key}
	if e.spell(&r) == nil {
		t.Key = r.Key
	}
	return e.policies().ConfiguredOverride(&t)
}
