package node

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/node/denials"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// policyKey is a target as one policy sees it.
type policyKey struct {
	target policy.Target
	set    *policy.Set
	// inline is the policy from which set was made, or nil for a configured one.
	inline *policy.Inline
	// unlisted is set for an inline policy whose limits no member knows.
	unlisted bool
	// spellings has each form in which checks may have given the key. An exempt request has none.
	spellings []denials.Key
	// address is the client's, if the target shows it.
	address netip.Addr
	// shared is as in policy.KeyStatus.
	shared bool
}

// keyInNamedPolicy resolves t in the policy that it names. The error is a policy.ErrInput.
func (n *Node) keyInNamedPolicy(ctx context.Context, t policy.Target) (policyKey, error) {
	if policy.IsInline(t.Policy) {
		return n.keyInInline(n.findInline(ctx, t.Policy), t)
	}
	set, err := n.setWithConfigured(ctx, t.Policy)
	if err != nil {
		return policyKey{}, err
	}
	return n.keyIn(set, t)
}

// keyInAllPolicies resolves t in each policy of the cluster that can build a key from it. It also returns
// the members whose policies it could not read.
func (n *Node) keyInAllPolicies(ctx context.Context, t policy.Target) (keys []policyKey, unread []policy.MissingMember) {
	set, unread := n.known.Find(ctx)
	set = set.Within(t.Scope)
	for _, p := range set.Policies() {
		t.Policy = p.Name
		for _, reading := range readingsOf(set, t) {
			if k, err := n.keyIn(set, reading); err == nil {
				keys = append(keys, k)
			}
		}
	}

	inline := make(map[string]*policy.Inline)
	for _, name := range n.index.InlinePolicies() { // an override applies whether or not its name is listed
		inline[name] = &policy.Inline{Name: name}
	}
	for _, p := range n.InlinePolicies(ctx) {
		inline[p.Name] = &p
	}
	maps.DeleteFunc(inline, func(name string, _ *policy.Inline) bool { return !t.Scope.Has(name) })
	for _, p := range inline {
		if k, err := n.keyInInline(p, t); err == nil {
			keys = append(keys, k)
		}
	}
	return keys, unread
}

// readingsOf returns t. Under "header:X-Tenant | global", it adds the key of a tenant named "global".
func readingsOf(set *policy.Set, t policy.Target) []policy.Target {
	if tenant, found := keyOfValueGlobal(set, t); found {
		return []policy.Target{t, tenant}
	}
	return []policy.Target{t}
}

// keyOfValueGlobal returns the target of requests with the value "global", if t names the counter that
// those without a value share.
func keyOfValueGlobal(set *policy.Set, t policy.Target) (_ policy.Target, found bool) {
	const global, sample = string(policy.KeyGlobal), "value"
	if t.Key != global {
		return t, false
	}

	// LookupKeys returns the given text, and then its spellings as SOURCE=VALUE. It takes "global" for the
	// shared counter, so the prefix of the source has to come from the spelling of another value.
	ofGlobal, _ := set.LookupKeys(t.Policy, global)
	ofSample, _ := set.LookupKeys(t.Policy, sample)
	namesSharedCounter := len(ofGlobal) == 1
	valuesHavePrefix := len(ofSample) > 1
	if !namesSharedCounter || !valuesHavePrefix {
		return t, false
	}
	prefix := strings.TrimSuffix(ofSample[1], sample)
	t.Key = prefix + global
	return t, true
}

func (n *Node) keyInInline(p *policy.Inline, t policy.Target) (policyKey, error) {
	set, err := p.Set()
	if err != nil {
		return policyKey{}, err
	}
	t.Policy = p.Name
	k, err := n.keyIn(set, t)
	k.inline = p
	k.unlisted = len(p.Limits) == 0
	return k, err
}

// countsByAddress reports whether the address of t's request takes the place of what its key lacks.
func countsByAddress(set *policy.Set, t *policy.Target) bool {
	applied, err := set.Apply(nil, new(t.Request()), policy.MatchOptions{Lookup: true})
	return err == nil && applied[0].MissingKey() != "" && !applied[0].SharesKey()
}

func (n *Node) keyIn(set *policy.Set, t policy.Target) (policyKey, error) {
	texts, err := set.TargetKeys(&t)
	if err != nil {
		return policyKey{}, err
	}
	k := policyKey{target: t, set: set}
	if t.Attributes != nil {
		_, lacks := set.TargetHint(&t)
		k.shared = len(lacks) > 0 && !countsByAddress(set, &t)
		k.address = t.Attributes.Addr()
	}
	p, _ := set.Policy(t.Policy) // TargetKeys has found it
	if global := []string{string(policy.KeyGlobal)}; slices.Equal(p.Key, global) && len(texts) > 0 {
		texts = global
		k.shared = true
	}

	if address := set.AddressKey(&t); address != "" {
		texts = slices.Insert(texts, 0, address) // the counted key stays the last
	}

	for _, text := range texts {
		fingerprint, isFingerprint := limiter.ParseSubject(text)
		if !isFingerprint {
			fingerprint = n.identity.Subject(p.Name, text)
		}
		k.spellings = append(k.spellings, denials.Key{Policy: p.Name, Inline: policy.IsInline(t.Policy), Fingerprint: fingerprint})
		if !k.address.IsValid() {
			k.address = addressIn(text, t.Key)
		}
	}
	return k, nil
}

// addressIn returns the address in a key of the form ip=NETWORK, or the zero Addr. If the key was derived
// from the address given, it returns that, which is more exact.
func addressIn(key, given string) netip.Addr {
	value, isAddress := strings.CutPrefix(key, string(policy.KeyIP)+"=")
	if !isAddress {
		return netip.Addr{}
	}
	if address, err := netip.ParseAddr(given); err == nil {
		return address
	}
	network, _ := policy.ParseAddressRange(value) // the key may have further parts
	return network.Addr()
}

func (k *policyKey) fingerprints() (all []limiter.Subject) {
	for _, s := range k.spellings {
		all = append(all, s.Fingerprint)
	}
	return all
}
