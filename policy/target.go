package policy

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/base/ipnet"
)

// Target selects a client of one policy, in order to read or reset its counters or to
// change its override. Exactly one of Key, Attributes and Network is set.
type Target struct {
	// Policy names the policy.
	Policy string
	// Key is a key in any form that [Set.LookupKeys] accepts. An IP address in it
	// stands for the network that a request from that address is counted by.
	Key string
	// Attributes describe a request. The target is the key that the policy builds
	// from them, whether or not they satisfy its Match. For a policy without a Key
	// that is the client's address, as at a gateway.
	Attributes Attributes
	// Network selects every client address in it. It is only valid for overrides.
	Network netip.Prefix
	// Tier is the tier of Key, or [NoTier]. Empty: it is not known. Attributes bring their
	// own tier, so they go with NoTier only. It is only valid for peeks.
	Tier string
	// Counts, if not nil, gives the counts that requests bring for limits with a
	// [CountFrom], by the limit's name. That of a money limit is an [Amount]. Only peeks use it.
	Counts *map[string]int64
	// Limit, if not empty, names the one limit whose counter a reset clears. Only such a reset
	// deletes durable or billed usage. Only resets use it.
	Limit string
	// KeepUsage makes a reset fail with [ErrDeletesUsage] if Limit names a limit that has durable
	// or billed usage in any tier. Only resets use it.
	KeepUsage bool
	// AddressBits are the prefix lengths for addresses in Key. They must equal those
	// that requests are counted with. 0 means 32 for IPv4 and 64 for IPv6.
	AddressBits AddressBits
	// Scope, if not nil, limits a search of all policies to those that it has. A client does not send it.
	Scope *Scope
}

// ErrDeletesUsage matches the error of a reset that [Target.KeepUsage] has stopped. Nothing was changed.
var ErrDeletesUsage = errors.New("the reset would delete durable or billed usage")

// Counters is the result of a peek at a [Target], or of its reset.
type Counters struct {
	// Decision is what a check would now see, unless DependsOn is set.
	Decision Decision
	// Tier is the target's tier or [NoTier], if the policy has tiers and a peek knows which.
	Tier string
	// DependsOn lists what the target must also give before its limits are known: "tier",
	// "counts.LIMIT", "attributes.ip", or "key" in place of a fingerprint. It has "rate",
	// which no target can give, if the checks of an inline policy bring several. Decision is
	// then only an estimate. It has the policy's own limits or, if the counters show that
	// the key has others, the first that fit the usage and admit a request soonest.
	DependsOn []string
	// InUse lists each possible limit whose counter has usage, if DependsOn is set.
	InUse []ConditionalResult
	// NotFound reports that the target had no usage and no cooldown under any limit
	// of the policy. It is false if the owner of the counters did not say.
	NotFound bool
	// Hint, if not empty, says why the target may not be the client that was meant, or
	// else how to give what DependsOn lists. It contains no key.
	Hint string
	// Needs lists the entries of Policy.Key that Hint asks for, such as "attr:user".
	Needs []string
	// Kept names the limits whose durable or billed usage a reset has left alone.
	Kept []string
	// Cleared has each such amount that a reset of one limit has deleted.
	Cleared []ClearedUsage
}

// TargetKeys returns the keys under which the policy may have counted t. For Attributes,
// they are the Key of such a request, as in [Applied], and then its other spellings. For a Key, they
// are all its spellings, the given one first unless it is the counted one, which is last. An exempt request has no
// keys, and nor has a Network. The error is an [InputError].
func (s *Set) TargetKeys(t *Target) ([]string, error) {
	r, ok := s.byName[t.Policy]
	switch {
	case !ok:
		return nil, s.unknownPolicyError(t.Policy)
	case t.AddressBits.IPv4 < 0 || t.AddressBits.IPv4 > 32 || t.AddressBits.IPv6 < 0 || t.AddressBits.IPv6 > 128:
		return nil, &InputError{Field: "address_bits", Detail: "must be 0 to 32 for IPv4, and 0 to 128 for IPv6"}
	case t.Network.IsValid() && (t.Key != "" || t.Attributes != nil):
		return nil, &InputError{Field: "cidr", Detail: "cannot be combined with a key or attributes: give one of them"}
	case t.Network.IsValid():
		return nil, nil
	case t.Attributes != nil && t.Key != "":
		return nil, &InputError{Field: "key", Detail: "cannot be combined with attributes: give one of them"}
	case t.Attributes != nil:
		return s.requestKeys(t)
	}
	if err := CheckLookup(t.Key); err != nil {
		return nil, err
	}
	keys, err := s.LookupKeys(t.Policy, t.Key)
	builder := r.key
	if r.inline != "" {
		builder = nil // whatever its key, a one-line limit counts requests without one by their address
	}
	if network := builder.withNetworks(t.Key, t.AddressBits); network != t.Key && CheckKey(network) == nil {
		forms, _ := s.LookupKeys(t.Policy, network) // the policy exists
		keys = append(slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(forms, key) }), forms...)
	}
	if len(builder) == 0 || builder.isGlobal() {
		return keys, err
	}

	counted := r.countedKey(t.Key, t.AddressBits, nil)
	for _, other := range s.OtherSpellings(t.Policy, counted, t.AddressBits) {
		if !slices.Contains(keys, other) {
			keys = append(keys, other)
		}
	}
	if former := s.FormerKey(t.Policy, t.Key, t.AddressBits); former != "" && !slices.Contains(keys, former) {
		keys = append(keys, former)
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return key == counted })
	return append(keys, counted), err
}

// Request returns the check that t describes. It is meaningless for a Network.
func (t *Target) Request() Request {
	r := Request{Policy: t.Policy, Key: t.Key, Attributes: t.Attributes, Tier: t.Tier}
	if t.Tier == NoTier {
		r.Tier = ""
	}
	if t.Attributes != nil {
		r.DefaultKey = JoinKey(KeyPart{Kind: KeyIP, Value: t.Attributes.IPKey()})
	}
	return r
}

// requestKeys returns the key that the policy builds from t.Attributes, followed by the spellings
// that earlier releases may have stored. An exempt request has no keys.
func (s *Set) requestKeys(t *Target) ([]string, error) {
	r := t.Request()
	applied, err := s.Apply(nil, &r, MatchOptions{Lookup: true})
	if err != nil || applied[0].Exempt {
		return nil, err
	}
	a := &applied[0]
	keys := []string{a.Key}
	if a.FormerKey != "" {
		keys = append(keys, a.FormerKey)
	}
	return append(keys, s.OtherSpellings(t.Policy, a.Key, t.AddressBits, t.Attributes.Addr().String())...), nil
}

// withNetworks returns key with each address replaced by the key part of a request from
// that address.
func (k keyBuilder) withNetworks(key string, bits AddressBits) string {
	if len(k) == 0 {
		k = keyBuilder{{{kind: KeyIP}}} // as gateways do
	}
	parts := strings.Split(key, "&")
	if len(parts) != len(k) {
		return key
	}
	for i, part := range parts {
		value, named := strings.CutPrefix(part, string(KeyIP)+"=")
		addr, err := netip.ParseAddr(value)
		if err != nil || (!named && len(k) > 1) {
			continue
		}
		if j := k[i].addressIndex(); j >= 0 {
			addr = ipnet.Unmap(addr)
			length := k[i][j].bits.withDefaults(bits).withDefaults(AddressBits{IPv4: 32, IPv6: 64}).forAddr(addr)
			parts[i] = JoinKey(KeyPart{Kind: KeyIP, Value: netip.PrefixFrom(addr, length).Masked().String()})
		}
	}
	return strings.Join(parts, "&")
}

// TargetHint says why t may not select the client that was meant, and lists the entries
// of the policy's Key to give as attributes. Both are empty if there is no such reason,
// or if t is invalid. The hint contains no key.
func (s *Set) TargetHint(t *Target) (hint string, needs []string) {
	keys, err := s.TargetKeys(t)
	if err != nil || t.Network.IsValid() {
		return "", nil
	}
	r := s.byName[t.Policy]
	p := r.policy()
	switch {
	case len(keys) == 0:
		return fmt.Sprintf("policy %q exempts this request, so it has no key", p.Name), nil
	case t.Attributes != nil:
		needs = r.missingEntries(keys[0], t.Attributes)
		if len(needs) > 0 {
			hint = fmt.Sprintf("the key of policy %q also uses %s: give the client's values for those too",
				p.Name, strings.Join(needs, " and "))
		}
		return hint, needs
	case len(p.Key) < 2 || isFingerprint(t.Key) || (r.key.isJoined(t.Key) && strings.Count(t.Key, "&") == len(p.Key)-1):
		return "", nil
	}
	return fmt.Sprintf("the key of policy %q has %d parts: give %s as the attributes of a request, or the full key %s",
		p.Name, len(p.Key), strings.Join(p.Key, " and "), r.key.template()), slices.Clone(p.Key)
}

// addressIndex returns the index of e's first source that is an address, or -1.
func (e keyEntry) addressIndex() int {
	return slices.IndexFunc(e, func(s source) bool { return s.kind == KeyIP })
}

// template returns a key of k with VALUE in place of each value.
func (k keyBuilder) template() string {
	parts := make([]KeyPart, len(k))
	for i, entry := range k {
		parts[i] = KeyPart{Kind: entry[0].kind, Name: entry[0].name, Value: "VALUE"}
	}
	return JoinKey(parts...)
}

// missingEntries returns the entries of the policy's key for which key, built from a, has no value.
func (r *rules) missingEntries(key string, a Attributes) (missing []string) {
	entries := r.policy().Key
	if len(entries) == 0 {
		entries = []string{string(KeyIP)}
	}
	parts := strings.Split(key, "&")
	for i, part := range parts[:min(len(parts), len(entries))] {
		name, _, hasValue := strings.Cut(part, "=")
		standsIn := name == string(KeyIP) && len(r.key) > 0 && r.key[i].addressIndex() < 0 // see countByAddress
		if (!hasValue && name != string(KeyGlobal)) || (name == string(KeyIP) && !a.Addr().IsValid()) || standsIn {
			missing = append(missing, entries[i])
		}
	}
	return missing
}
