package policy

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// spellings returns the keys that an override's key stands for: the key itself and, for a
// bare value, its joined form. If whole is false, key and the results are prefixes.
func (k keyBuilder) spellings(key string, whole bool) []string {
	switch {
	case k.isJoined(key) && (!whole || !k.isValue(key)):
		return []string{shortenKey(canonicalKey(key, whole))}
	case len(k) != 1 || k[0][0].kind == KeyGlobal:
		return []string{key}
	}
	s := k.sourceOfOverride(key, whole)
	made := JoinKey(KeyPart{Kind: s.kind, Name: s.name, Value: key})
	if s.kind == KeyIP { // other values have only one spelling
		made = canonicalKey(made, whole)
	}
	return []string{key, made}
}

// sourceOfOverride returns the source that an override's bare value belongs to. k must have one entry.
func (k keyBuilder) sourceOfOverride(value string, whole bool) *source {
	if s := k.sourceOfValue(value); s != nil && whole {
		return s
	}
	return &k[0][0]
}

// isValue reports whether key can only be the value of k's source, although it may begin like a joined key.
// A tenant can be named "global", or "host:eu".
func (k keyBuilder) isValue(key string) bool {
	if len(k) != 1 || k[0][0].kind == KeyIP || strings.ContainsAny(key, "=&") {
		return false
	}
	// Requests without a value are counted under the name of a source.
	return !slices.ContainsFunc(k[0], func(s source) bool {
		return strings.EqualFold(key, JoinKey(KeyPart{Kind: s.kind, Name: s.name})) && s.kind == firstKind(key)
	})
}

// canonicalKey returns a joined key, or a prefix of one, with header names in lower case
// and complete addresses written as networks.
func canonicalKey(key string, whole bool) string {
	parts := strings.Split(key, "&")
	for i, part := range parts {
		name, value, found := strings.Cut(part, "=")
		switch {
		case strings.HasPrefix(name, string(KeyHeader)+":"):
			name = strings.ToLower(name)
		case name == string(KeyIP) && (whole || i < len(parts)-1):
			value = addressKey(value)
		}
		parts[i] = name
		if found {
			parts[i] += "=" + value
		}
	}
	return strings.Join(parts, "&")
}

// addressKey returns an address or a network in the CIDR form that keys use. It returns
// other text unchanged.
func addressKey(written string) string {
	if addr, err := netip.ParseAddr(written); err == nil && addr.Zone() == "" {
		addr = ipnet.Unmap(addr)
		return netip.PrefixFrom(addr, addr.BitLen()).String()
	}
	if network, err := netip.ParsePrefix(written); err == nil {
		return network.String()
	}
	return written
}

// equivalentKeys returns the spellings of a user-supplied key, followed by the normalized
// key of a request with the same values, if that differs.
func (r *rules) equivalentKeys(written string, whole bool) []string {
	keys := r.key.spellings(written, whole)
	normal := ""
	switch {
	case r.key.isJoined(written) && (!whole || !r.key.isValue(written)):
		normal = r.normalizeKey(canonicalKey(written, whole), whole)
	case len(keys) > 1:
		s := r.key.sourceOfOverride(written, whole)
		normal = JoinKey(KeyPart{Kind: s.kind, Name: s.name, Value: r.normalizeValue(s, written, whole)})
	}
	if normal == "" || slices.Contains(keys, normal) {
		return keys
	}
	return append(keys, normal)
}

// normalizeKey normalizes the values of a joined key. It returns "" if none changes.
func (r *rules) normalizeKey(key string, whole bool) string {
	if strings.Contains(key, hashMark) {
		return ""
	}
	parts := strings.Split(key, "&")
	changed := false
	for i, part := range parts {
		label, escaped, _ := strings.Cut(part, "=")
		value := httpsyntax.Unescape(escaped)
		if normal := r.normalizeValue(r.sourceOf(i, label), value, whole || i < len(parts)-1); normal != value {
			parts[i] = label + "=" + string(appendEscaped(nil, normal, '&'))
			changed = true
		}
	}
	if !changed {
		return ""
	}
	return shortenKey(strings.Join(parts, "&"))
}

// sourceOf returns the source of the i-th part of a key, which begins with label.
func (r *rules) sourceOf(i int, label string) *source {
	for j := 0; i < len(r.key) && j < len(r.key[i]); j++ {
		if s := &r.key[i][j]; JoinKey(KeyPart{Kind: s.kind, Name: s.name}) == label {
			return s
		}
	}
	kind, name, _ := strings.Cut(label, ":") // of a key that the middleware makes
	return &source{kind: KeyKind(kind), name: name}
}

// normalizeValue returns value as it would appear in a key built from source s. If whole
// is false, value is only a prefix.
func (r *rules) normalizeValue(s *source, value string, whole bool) string {
	switch {
	case value == "":
		return ""
	case !whole && s.lower:
		return usertext.Lower(value)
	case !whole && s.isCredential():
		return httpsyntax.NormalScheme(value)
	case !whole:
		return value
	case s.kind == KeyIP:
		network, err := netip.ParsePrefix(addressKey(value))
		if bits := s.bits.forAddr(network.Addr()); err == nil && bits > 0 && bits < network.Bits() {
			return netip.PrefixFrom(network.Addr(), bits).Masked().String()
		}
		return addressKey(value)
	case s.kind == KeyHost:
		value = normalHost(value)
	case s.kind == KeyMethod && value != "preflight":
		value = strings.ToUpper(value)
	case s.kind == KeyPath && s.name == "" && strings.HasPrefix(value, "/"):
		value = r.match.path.KeySpelling(NormalPath(value))
	}
	return s.normalize(s.trim(value))
}
