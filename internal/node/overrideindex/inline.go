package overrideindex

import (
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A key has the same fingerprint in the policies NAME and inline:NAME. So the record of an inline policy's
// override has a subject of its own, as a layer has, and the key's names are in its Also.

// Fingerprint returns that of a key in a configured or an inline policy.
func Fingerprint(identity cluster.Identity, policyName, key string) limiter.Subject {
	return identity.Subject(strings.TrimPrefix(policyName, policy.InlinePrefix), key)
}

// recordSubject returns the subject of the record that overrides s, and is not a layer.
func (ix *Index) recordSubject(policyName string, s limiter.Subject) limiter.Subject {
	if !policy.IsInline(policyName) {
		return s
	}
	return ix.identity.Subject(policyName, s.String())
}
