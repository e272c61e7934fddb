package policy

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// MissingKey returns the first part of the key for which the request has no value, such as
// "attr:team", or "" if the key is complete. The client's address takes its place, unless [Applied.SharesKey].
func (a *Applied) MissingKey() string {
	if a.missingKey == 0 {
		return ""
	}
	if entries := a.Plan.policy.Key; len(entries) > 0 {
		return entries[a.missingKey-1]
	}
	parts := strings.Split(a.Key, "&")
	if a.byAddress || !isJoinedKey(a.Key) || len(parts) < int(a.missingKey) { // the part or the whole key has been replaced
		return "key"
	}
	source, _, _ := strings.Cut(parts[a.missingKey-1], "=")
	return clip(source)
}

// SharesKey reports whether the request lacks a part of its key, and shares a counter with all others that
// do. That is so if it has no address either, or if the policy has a durable limit.
func (a *Applied) SharesKey() bool { return a.missingKey != 0 && !a.byAddress }

// countByAddress puts the client's address in place of each part of a's key that has no value, so that one
// client without a key cannot lock out the others. No client can choose a value that gives the same key,
// because the key would name the value's source.
func (r *rules) countByAddress(a *Applied, v *view) {
	if r.durable {
		return // each address would get a quota of its own, and a row on the disk and in the bills
	}
	address := v.clientKey()
	if address == "" || address == unknownAddress {
		return
	}
	parts := strings.Split(a.Key, "&")
	for i, part := range parts {
		if !strings.Contains(part, "=") && part != string(KeyGlobal) {
			parts[i] = JoinKey(KeyPart{Kind: KeyIP, Value: address})
			a.byAddress = true
		}
	}
	a.Key = shortenKey(strings.Join(parts, "&"))
}

// AddressKey returns the key of the requests that come from the address t.Key and lack the policy's key, such as
// "ip=203.0.113.9/32". A check that gives that address is counted as a value of the policy's key instead, but an
// operator may mean either. The result is "" if t.Key is no address, or if the policy has no such second key.
func (s *Set) AddressKey(t *Target) string {
	r, found := s.byName[t.Policy]
	if !found || !r.isAmbiguousAddress(t.Key) {
		return ""
	}
	key, _ := r.appendPart(nil, &clientAddress, t.Key, currentForm, t.AddressBits)
	return string(key)
}

// isAmbiguousAddress reports whether written is an address that the policy takes for a value of its key, although
// it also counts requests by their address.
func (r *rules) isAmbiguousAddress(written string) bool {
	return len(r.key) == 1 && r.addressStandsIn(r.key[0]) && isAddress(written)
}

// addressStandsIn reports whether the policy counts a request by its address if it has no value for entry.
func (r *rules) addressStandsIn(entry keyEntry) bool {
	p := r.policy()
	last := entry[len(entry)-1].kind
	alwaysHasValue := last == KeyIP || last == KeyGlobal
	refuses := p.RequireKey && !p.Shadow
	return r.inline == "" && !r.durable && !alwaysHasValue && !refuses
}

// keyWithAddresses returns the policy's key, with ip as the last source wherever the address stands in.
func (r *rules) keyWithAddresses() keyBuilder {
	k := slices.Clone(r.key)
	for i, entry := range k {
		if r.addressStandsIn(entry) {
			k[i] = append(slices.Clone(entry), clientAddress)
		}
	}
	return k
}

// applyOverridesWithoutKey is applyOverrides for a request that is counted by its address. An override
// of the incomplete key, such as a block of "attr:team", applies to all requests that lack that part.
func (r *rules) applyOverridesWithoutKey(a *Applied, incomplete string, tier int, o *MatchOptions, client netip.Addr) *Override {
	former := a.FormerKey
	a.FormerKey = incomplete
	overridden := r.applyOverrides(a, tier, o, client)
	a.FormerKey = former
	return overridden
}

// missingPart returns the first part of a joined key that has no value, counting from 1.
// It returns 0 if there is none, or if key is not a joined one.
func missingPart(key string) (n int32) {
	for part := range strings.SplitSeq(key, "&") {
		n++
		source, value, _ := strings.Cut(part, "=")
		noAddress := source == string(KeyIP) && value == unknownAddress
		if (value == "" || noAddress) && source != string(KeyGlobal) && slices.Contains(keyKinds, firstKind(part)) && isJoinedKey(key) {
			return n
		}
	}
	return 0
}

// unknownAddress is the IPKey that package httpapi gives a client without an address.
const unknownAddress = "unknown"

// missingKeyError returns the error for a request that lacks source. Clients see it. Its
// field begins with "attributes.", for which every version of the middleware answers 400.
func missingKeyError(policyName, source string) error {
	return &InputError{
		Field:      "attributes." + attributeField(source),
		Detail:     fmt.Sprintf("policy %q requires one value for %s, and the request has none or several that differ", policyName, source),
		MissingKey: true, Policy: policyName, Source: source,
	}
}

// attributeField returns the field of a check's JSON attributes that supplies the first source
// in entry. For example, "header:X-Api-Key | ip" gives "headers.X-Api-Key".
func attributeField(entry string) string {
	first, _, _ := strings.Cut(entry, "|")
	switch kind, name, _ := strings.Cut(BareSource(first), ":"); KeyKind(kind) {
	case KeyAttr:
		return name
	case KeyHeader, KeyCookie:
		return kind + "s." + name
	case KeyQuery:
		return kind + "." + name
	case KeyJWT:
		return "headers"
	default:
		kind, _, _ = strings.Cut(kind, "/") // ip/24
		return kind
	}
}
