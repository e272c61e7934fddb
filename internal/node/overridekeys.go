package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/node/usage"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// In a policy that stores keys, a list of overrides shows them. An override keeps the key with which it was set,
// because the key may have no usage yet. One that was set by fingerprint has its key only in the ledger.

// storedKeysTimeout bounds the search for keys. Without them, a list is still useful.
const storedKeysTimeout = 3 * time.Second

// keyToStore returns the key to store with an override for t in the policy p, or "".
func keyToStore(set *policy.Set, p *policy.Policy, t *policy.Target, place *overrideindex.Placement) string {
	if !p.StoreKeys || t.Network.IsValid() {
		return ""
	}
	if _, isFingerprint := limiter.ParseSubject(t.Key); isFingerprint {
		for _, r := range slices.Concat(place.Replaces, place.Beneath) {
			if r.Key() != "" {
				return r.Key()
			}
		}
		return ""
	}
	if t.Attributes == nil {
		return set.CountedKey(t.Policy, t.Key, t.AddressBits)
	}
	keys, _ := set.TargetKeys(t) // Place has found one
	return keys[0]
}

// storesKeys reports whether set has the named policy, and that stores keys.
func storesKeys(set *policy.Set, policyName string) bool {
	p, err := set.Policy(policyName)
	return err == nil && p.StoreKeys
}

// listedKey returns the key that a list shows for r, or "".
func (n *Node) listedKey(r *overrideindex.Entry) string {
	if r.Key() == "" {
		return ""
	}
	set := n.known.Latest()
	if !storesKeys(set, r.Policy()) {
		return "" // it is left from before the setting was turned off
	}
	return usage.ListedKey(set, r.Policy(), r.Key())
}

// addStoredKeys gives the overrides that lack a Key the one that is stored with their usage.
func (n *Node) addStoredKeys(ctx context.Context, list []policy.RuntimeOverride) {
	ctx, cancel := context.WithTimeout(ctx, storedKeysTimeout)
	defer cancel()

	unknown := make(map[string][]*policy.RuntimeOverride)
	for i := range list {
		if o := &list[i]; o.Key == "" && o.Network == "" && !policy.IsInline(o.Policy) {
			unknown[o.Policy] = append(unknown[o.Policy], o)
		}
	}
	for name, overrides := range unknown {
		if !storesKeys(n.known.Latest(), name) {
			continue
		}
		var fingerprints []limiter.Subject
		for _, o := range overrides {
			fingerprints = append(fingerprints, o.Subject)
		}
		keys, _ := n.usage.Keys(ctx, name, fingerprints) // the others keep their fingerprints
		for _, o := range overrides {
			o.Key = keys[o.Subject]
		}
	}
}

// eraseOverrideKeys deletes the text of t's key from its overrides, and reports whether any had it.
func (n *Node) eraseOverrideKeys(t *policy.Target) (hadKey bool, err error) {
	if policy.IsInline(t.Policy) {
		return false, nil
	}
	found, _ := n.overridesOf(t) // the erasure reports an invalid target
	if !slices.ContainsFunc(found, func(r *overrideindex.Entry) bool { return r.Key() != "" }) {
		return false, nil
	}

	// All are set again, the lowest first, because their versions decide their precedence.
	defer n.signalOverrides()
	for _, r := range slices.Backward(found) {
		if _, err := n.overrides.Set(r.Record.Subject, r.ValueWithoutKey(), r.Record.Left()); err != nil {
			return true, fmt.Errorf("the key is still stored with its override, so erase it again: %w", closedError(err))
		}
	}
	return true, nil
}
