package policy

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/internal/base/ipnet"
)

// AddressBits holds the prefix lengths by which addresses are grouped in keys. 0 means
// unknown.
type AddressBits struct{ IPv4, IPv6 int }

// forAddr returns the prefix length for addr's family.
func (b AddressBits) forAddr(addr netip.Addr) int {
	if addr.Is4() {
		return b.IPv4
	}
	return b.IPv6
}

// withDefaults returns b with its zero lengths taken from others.
func (b AddressBits) withDefaults(others AddressBits) AddressBits {
	return AddressBits{cmp.Or(b.IPv4, others.IPv4), cmp.Or(b.IPv6, others.IPv6)}
}

// overrideKeyWarning returns a warning if o is for a key that the policy never builds, or
// "" if o may take effect. A policy without a key accepts any key from a check, so it
// gets no warning.
func (r *rules) overrideKeyWarning(o *Override, bits AddressBits) string {
	k := r.key
	written := o.Key
	whole := o.Key != ""
	if !whole {
		written = o.KeyPrefix
	}
	if len(k) == 0 || o.CIDR != "" || isFingerprint(written) {
		return ""
	}
	if whole && r.isAmbiguousAddress(written) {
		first := &k[0][0]
		return fmt.Sprintf("is for a request whose %s is this text, and not for the client at this address: "+
			"write ip=ADDRESS for its requests without %[1]s, or use cidr for all of them; if you mean the text, write %[2]s=VALUE",
			first, JoinKey(KeyPart{Kind: first.kind, Name: first.name}))
	}
	if kind := k.sourceOfOverride(written, whole).kind; len(k) == 1 && kind != KeyIP && kind != KeyGlobal && written != "" && !k.isJoined(written) {
		return k.bareValueWarning(written) // the source can have any value
	}
	for _, key := range r.equivalentKeys(written, whole) {
		if k.canBuild(key, whole, bits) || r.keyWithAddresses().canBuild(key, whole, bits) {
			return k.bareValueWarning(written)
		}
	}
	const others = "; as written it only applies to checks that pass this key explicitly"
	switch {
	case k.isGlobal():
		return "matches nothing, because the only key is global: write that, or give the policy another key"
	case len(k) > 1 && !k.isJoined(written):
		return fmt.Sprintf("never matches the policy key, which has %d parts: write %s, or in the configuration the beginning of it as key_prefix%s",
			len(k), k.example(bits), others)
	case len(k) == 1 && k.sourceOfOverride(written, whole).kind == KeyIP && !strings.Contains(written, "&"):
		return fmt.Sprintf("never matches an address key, which looks like %s, compared as text: "+
			"write an address or a network of that size, or use cidr for any network%s", k.sourceOfOverride(written, whole).bits.withDefaults(bits).examples(), others)
	}
	return fmt.Sprintf("never matches the policy key, which looks like %s%s", k.example(bits), others)
}

// bareValueWarning returns a warning if a bare value is probably not meant as a value of
// the key's first source, because it begins with the name of a source. Otherwise it returns "".
func (k keyBuilder) bareValueWarning(written string) string {
	if len(k) != 1 || k.isJoined(written) {
		return ""
	}
	first := &k[0][0]
	for _, s := range k[0] {
		if s.kind != KeyGlobal && (hasNamePrefix(written, s.name) || hasNamePrefix(written, s.String())) {
			return fmt.Sprintf("is for a request whose %s begins with the name %s: write %s=VALUE", first, s.String(), JoinKey(KeyPart{Kind: s.kind, Name: s.name}))
		}
	}
	return ""
}

// hasNamePrefix reports whether written begins with name, in any letter case, followed by
// ':' or '='.
func hasNamePrefix(written, name string) bool {
	return name != "" && len(written) > len(name) && strings.EqualFold(written[:len(name)], name) && strings.ContainsRune(":=", rune(written[len(name)]))
}

// example returns a key of k with placeholders for values, for use in messages.
func (k keyBuilder) example(bits AddressBits) string {
	var parts []string
	address := false
	for _, entry := range k {
		s := &entry[0]
		part := JoinKey(KeyPart{Kind: s.kind, Name: s.name})
		if s.kind != KeyGlobal {
			part += "=VALUE"
		}
		parts = append(parts, part)
		address = address || slices.ContainsFunc(entry, func(s source) bool { return s.kind == KeyIP })
	}
	example := strings.Join(parts, "&")
	if address {
		example += ", where an address is " + bits.examples()
	}
	return example
}

// examples returns the key parts of a sample IPv4 and IPv6 address, for use in messages.
func (b AddressBits) examples() string {
	ipv4 := netip.PrefixFrom(netip.AddrFrom4([4]byte{203, 0, 113, 9}), cmp.Or(b.IPv4, 32))
	ipv6 := netip.PrefixFrom(netip.MustParseAddr("2001:db8:1:2::"), cmp.Or(b.IPv6, 64))
	return fmt.Sprintf("ip=%v or ip=%v", ipv4.Masked(), ipv6.Masked())
}

// canBuild reports whether k can build the joined key or, if whole is false, a key with
// that prefix. It returns true if it cannot tell.
func (k keyBuilder) canBuild(key string, whole bool, bits AddressBits) bool {
	parts := strings.Split(key, "&")
	if len(parts) > len(k) || (whole && len(parts) < len(k)) {
		return false
	}
	for i, part := range parts {
		if !k[i].canBuild(part, whole || i < len(parts)-1, bits) {
			return false
		}
	}
	return true
}

// canBuild reports whether e can build the given part of a key or, if whole is false, a part
// with that prefix.
func (e keyEntry) canBuild(part string, whole bool, bits AddressBits) bool {
	for i := range e {
		s := &e[i]
		name := JoinKey(KeyPart{Kind: s.kind, Name: s.name})
		value, valued := strings.CutPrefix(part, name+"=")
		switch {
		case part == name && i == len(e)-1: // the part of a request without a value
			return true
		case s.kind == KeyGlobal:
			if !whole && strings.HasPrefix(name, part) {
				return true
			}
		case !whole && strings.HasPrefix(name+"=", part):
			return true
		case valued && value != "" && (s.kind != KeyIP || s.bits.withDefaults(bits).canBuild(value, whole)):
			return true
		}
	}
	return false
}

// canBuild reports whether value can be an address's key value or, if whole is false, a
// prefix of one. It accepts lower-case words, because one stands for an unknown address.
func (b AddressBits) canBuild(value string, whole bool) bool {
	written, size, sized := strings.Cut(value, "/")
	addr, err := netip.ParseAddr(written)
	switch {
	case err != nil:
		return !sized && value == strings.ToLower(value) // addresses in keys are in lower case
	case !sized:
		return !whole && ipnet.Unmap(addr) == addr && addr.String() == written
	}
	bits := b.forAddr(addr)
	network := netip.PrefixFrom(addr, bits).Masked()
	switch {
	case bits == 0:
		return true
	case whole:
		return value == network.String()
	}
	return network.Addr() == addr && addr.String() == written && strings.HasPrefix(strconv.Itoa(bits), size)
}
