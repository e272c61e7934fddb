package overrideindex

import (
	"net/netip"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Applicable returns a policy's overrides for any of the fingerprints, and then those of the networks that
// contain client, in order of precedence. client may be the zero Addr.
func (ix *Index) Applicable(policyName string, fingerprints []limiter.Subject, client netip.Addr) []*Entry {
	t := ix.current.Load()
	if t == nil || t.byPolicy[policyName] == nil {
		return nil
	}
	found := ix.find(policyName, fingerprints)
	client = ipnet.Unmap(client)
	for _, c := range t.byPolicy[policyName].sizes {
		if c.size.addressBits == client.BitLen() {
			network := networkSubject(ix.identity, policyName, netip.PrefixFrom(client, c.size.prefixBits).Masked())
			found = append(found, ix.find(policyName, []limiter.Subject{network})...)
		}
	}
	return found
}

// InlinePolicies returns the names of the inline policies that have overrides, in no order.
func (ix *Index) InlinePolicies() (names []string) {
	t := ix.current.Load()
	if t == nil {
		return nil
	}
	for name := range t.byPolicy {
		if policy.IsInline(name) {
			names = append(names, name)
		}
	}
	return names
}
