package policy

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"unsafe"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// A policy with a Key counts each client under the key that it builds from that client's requests. A check or
// an operator may write that key in other ways: "acme" for "attr:customer=acme", or "2001:db8::1" for
// "ip=2001:db8::/64". This file turns each such spelling into the counted key, and finds the spellings of that.

// CountedKey returns the key under which the named policy counts a check that gives key. bits are as in
// [Target.AddressBits]. It returns key itself if the policy does not exist.
func (s *Set) CountedKey(policyName, key string, bits AddressBits) string {
	r, found := s.byName[policyName]
	if !found {
		return key
	}
	return r.countedKey(key, bits, nil)
}

// FormerKey returns the [Applied.FormerKey] of a check that gives key. Its arguments are as in [Set.CountedKey].
func (s *Set) FormerKey(policyName, key string, bits AddressBits) string {
	r, found := s.byName[policyName]
	if !found {
		return ""
	}
	_, former := r.givenKey(&MatchOptions{Key: key, AddressBits: bits})
	return former
}

// OtherSpellings returns the keys other than counted under which releases up to 0.7 may have counted the same
// client: its value alone, and each of the candidates that stands for counted.
func (s *Set) OtherSpellings(policyName, counted string, bits AddressBits, candidates ...string) []string {
	r, found := s.byName[policyName]
	if !found {
		return nil
	}
	var others []string
	for _, key := range append([]string{r.key.bareValue(counted)}, candidates...) {
		isNew := key != counted && !slices.Contains(others, key)
		if isNew && r.standsFor(key, counted, bits, nil) {
			others = append(others, key)
		}
	}
	return others
}

// standsFor reports whether a check that gives the key written is counted under counted. That is not so for
// every value of a source: a header can hold an address, or the full key of another client.
func (r *rules) standsFor(written, counted string, bits AddressBits, memory *[]byte) bool {
	return CheckKey(written) == nil && r.countedKey(written, bits, memory) == counted
}

// givenKey returns the key of a check that gives one, and its former key. Both are those of a request with the
// same values.
func (r *rules) givenKey(o *MatchOptions) (key, former string) {
	switch {
	case len(r.key) == 0:
		return o.Key, ""
	case o.KeyAsWritten && o.Lookup && o.DefaultKey == "":
		return o.Key, o.FormerKey // the lookup has worked out both
	case o.KeyAsWritten:
		return o.Key, ""
	}

	key, altered := r.spell(o.Key, currentForm, o.AddressBits, o.KeyMemory)
	if altered {
		former, _ = r.spell(o.Key, formerForm, o.AddressBits, o.KeyMemory)
	}
	if former == key {
		return key, ""
	}
	return key, former
}

// countedKey implements [Set.CountedKey]. memory is as in [MatchOptions.KeyMemory].
func (r *rules) countedKey(written string, bits AddressBits, memory *[]byte) string {
	key, _ := r.spell(written, currentForm, bits, memory)
	return key
}

// keyForm selects [Applied.Key] or [Applied.FormerKey].
type keyForm uint8

const (
	currentForm keyForm = iota
	formerForm
)

// spell returns one form of the key written. altered reports whether that changes a value other than an address.
func (r *rules) spell(written string, form keyForm, bits AddressBits, memory *[]byte) (key string, altered bool) {
	if len(r.key) == 0 || r.inline != "" || r.key.isGlobal() || isFingerprint(written) {
		return written, false
	}

	var b []byte
	if memory != nil {
		b = *memory
	} else {
		const usualLabelBytes = 48
		b = make([]byte, 0, usualLabelBytes+len(written))
	}
	start := len(b)
	if r.key.isFull(written) {
		b, altered = r.appendFullKey(b, written, form, bits)
	} else if s := r.key.sourceOfValue(written); s != nil {
		b, altered = r.appendPart(b, s, written, form, bits)
	} else {
		return written, false // no request has such a key
	}
	if memory != nil {
		*memory = b
	}

	key = unsafe.String(&b[start], len(b)-start) //nolint:gosec // later keys are appended after these bytes
	if key == written {
		return written, altered
	}
	return shortenKey(key), altered
}

// isFull reports whether a whole key names its sources, and so is not a value alone.
func (k keyBuilder) isFull(key string) bool { return k.isJoined(key) && !k.isValue(key) }

// sourceOfValue returns the source that a value alone belongs to, or nil. An address belongs to ip, wherever
// that is among the alternatives, and any other value to the first other source.
func (k keyBuilder) sourceOfValue(value string) *source {
	if len(k) != 1 {
		return nil
	}
	entry := k[0]
	if i := entry.addressIndex(); i >= 0 && isAddress(value) {
		return &entry[i]
	}
	for i := range entry {
		if s := &entry[i]; s.kind != KeyIP && s.kind != KeyGlobal {
			return s
		}
	}
	return nil
}

// bareValue returns the value of a key with one part, as a person would write it, or "" if there is none. That
// value need not stand for the key; see standsFor.
func (k keyBuilder) bareValue(key string) string {
	label, value, _ := strings.Cut(key, "=")
	switch {
	case len(k) != 1:
		return ""
	case label != string(KeyIP):
		return httpsyntax.Unescape(value)
	case strings.Contains(value, ":"):
		return strings.TrimSuffix(value, "/128")
	default:
		return strings.TrimSuffix(value, "/32")
	}
}

// appendFullKey appends a key that names its sources, with each part as a request would have it.
func (r *rules) appendFullKey(b []byte, key string, form keyForm, bits AddressBits) (_ []byte, altered bool) {
	if strings.Contains(key, hashMark) {
		return append(b, key...), false // its values cannot be read any more
	}
	i := 0
	for part := range strings.SplitSeq(key, "&") {
		if i > 0 {
			b = append(b, '&')
		}
		label, escaped, _ := strings.Cut(part, "=")
		if s := r.key.sourceLabelled(i, label); s != nil {
			var partAltered bool
			b, partAltered = r.appendPart(b, s, httpsyntax.Unescape(escaped), form, bits)
			altered = altered || partAltered
		} else {
			b = append(b, part...)
		}
		i++
	}
	return b, altered
}

// clientAddress is the source of an address that stands in for a part which a request lacks.
var clientAddress = source{kind: KeyIP}

// sourceLabelled returns the source of a key's i-th part, given what precedes its "=", or nil.
func (k keyBuilder) sourceLabelled(i int, label string) *source {
	kind, escaped, _ := strings.Cut(label, ":")
	name := httpsyntax.Unescape(escaped)
	for j := 0; i < len(k) && j < len(k[i]); j++ {
		s := &k[i][j]
		sameName := name == s.name || (s.kind == KeyHeader && strings.EqualFold(name, s.name))
		if s.kind == KeyKind(kind) && sameName {
			return s
		}
	}
	if label == string(KeyIP) {
		return &clientAddress
	}
	return nil
}

// appendPart appends the key part of a request that has the given value for s, as [JoinKey] writes it.
func (r *rules) appendPart(b []byte, s *source, sent string, form keyForm, bits AddressBits) (_ []byte, altered bool) {
	b = append(b, s.kind...)
	if s.name != "" {
		b = appendEscaped(append(b, ':'), s.name, '=')
	}
	value := sent
	if s.kind != KeyIP {
		value = r.normalizeValue(s, sent, true)
	} else if network, valid := s.networkOf(sent, bits); valid {
		return network.AppendTo(append(b, '=')), false
	}
	if value == "" {
		return b, false
	}
	if form == formerForm {
		value = cmp.Or(s.formerValueOf(sent), value)
	}
	return appendEscaped(append(b, '='), value, '&'), value != sent
}

// formerValueOf is [view.formerValue] for a value in a given key. It returns "" if s has no former values.
func (s *source) formerValueOf(sent string) string {
	switch s.kind {
	case KeyHeader, KeyCookie, KeyQuery, KeyAttr, KeyMethod:
		return s.trim(sent)
	case KeyHost:
		return normalHost(sent)
	case KeyPath:
		if s.name == "" && strings.HasPrefix(sent, "/") {
			return NormalPath(sent)
		}
		return sent
	default:
		return ""
	}
}

// networkOf returns the network under which the ip source s counts an address or a network.
func (s *source) networkOf(written string, bits AddressBits) (_ netip.Prefix, valid bool) {
	network, isSingle := parseAddress(written)
	if !network.IsValid() {
		return network, false
	}

	// A network keeps its length unless s sets a shorter one, because middleware may have lengths of its own.
	lengths := s.bits
	if isSingle {
		lengths = lengths.withDefaults(bits).withDefaults(AddressBits{IPv4: 32, IPv6: 64})
	}
	if length := lengths.forAddr(network.Addr()); length > 0 && length < network.Bits() {
		network = netip.PrefixFrom(network.Addr(), length)
	}
	return network.Masked(), true
}

// isAddress reports whether written is an IP address or a network.
func isAddress(written string) bool {
	network, _ := parseAddress(written)
	return network.IsValid()
}

// parseAddress parses a network, or a single address. It returns the zero Prefix for any other text.
func parseAddress(written string) (network netip.Prefix, isSingle bool) {
	if unzoned, _, hasZone := strings.Cut(written, "%"); hasZone && strings.Contains(unzoned, ":") {
		written = unzoned
	}

	// The error of a failed parse is allocated, so most other text must not get that far.
	const addressCharacters = "0123456789abcdefABCDEF.:/"
	if strings.Trim(written, addressCharacters) != "" || !strings.ContainsAny(written, ".:") {
		return network, false
	}
	if strings.Contains(written, "/") {
		network, _ = netip.ParsePrefix(written)
		return network, false
	}
	addr, err := netip.ParseAddr(written)
	if err != nil {
		return network, false
	}
	addr = ipnet.Unmap(addr)
	return netip.PrefixFrom(addr, addr.BitLen()), true
}
