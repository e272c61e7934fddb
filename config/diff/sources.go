package diff

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// source is a valid source of a key or a tier. All ways to write one source give equal values.
type source struct {
	kind policy.KeyKind
	name string
	// lengths are those of ip/BITS. A zero stands for the node's setting.
	lengths policy.AddressBits
	functions
}

// functions says which of lower() and trim() enclose a source.
type functions struct{ lower, trim bool }

func parseSource(written string) source {
	if function, inner, _ := policy.CutSourceFunction(written); function != "" {
		s := parseSource(inner)
		s.lower = s.lower || function == policy.FunctionLower
		s.trim = s.trim || function == policy.FunctionTrim
		return s
	}

	written = strings.TrimSpace(written)
	if lengths, isNetwork := strings.CutPrefix(written, "ip/"); isNetwork {
		return source{kind: policy.KeyIP, lengths: parseLengths(lengths)}
	}
	kind, name, _ := strings.Cut(written, ":")
	if policy.KeyKind(kind) == policy.KeyHeader {
		name = strings.ToLower(name)
	}
	return source{kind: policy.KeyKind(kind), name: name}
}

// parseLengths reads what follows "ip/".
func parseLengths(written string) policy.AddressBits {
	first, second, _ := strings.Cut(written, "/")
	ipv4, _ := strconv.Atoi(first)
	ipv6, _ := strconv.Atoi(second)
	if ipv4 > 32 {
		return policy.AddressBits{IPv6: ipv4}
	}
	return policy.AddressBits{IPv4: ipv4, IPv6: ipv6}
}

// defaultLengths are the defaults of http.ipv4_prefix and http.ipv6_prefix.
var defaultLengths = policy.AddressBits{IPv4: 32, IPv6: 64}

// lengthsOn returns the prefix lengths of an ip source on a node that has the given ones.
func (s source) lengthsOn(node policy.AddressBits) policy.AddressBits {
	return policy.AddressBits{IPv4: cmp.Or(s.lengths.IPv4, node.IPv4), IPv6: cmp.Or(s.lengths.IPv6, node.IPv6)}
}

// readsSameAs reports whether s and other read the same field of a request, whatever they make of it.
func (s source) readsSameAs(other source) bool {
	return s.kind == other.kind && s.name == other.name && s.lengthsOn(defaultLengths) == other.lengthsOn(defaultLengths)
}

// alternatives parses a text such as "header:X-Api-Key | ip".
func alternatives(written string) (sources []source) {
	for text := range strings.SplitSeq(written, "|") {
		sources = append(sources, parseSource(text))
	}
	return sources
}

// reads reports whether is holds for any source in entries, each of which lists alternatives.
func reads(is func(source) bool, entries ...string) bool {
	return slices.ContainsFunc(entries, func(entry string) bool { return slices.ContainsFunc(alternatives(entry), is) })
}

func isAddress(s source) bool { return s.kind == policy.KeyIP }
func isPath(s source) bool    { return s.kind == policy.KeyPath }
func isClaim(s source) bool   { return s.kind == policy.KeyJWT }

// sourceEdit is a source, and the one that takes its place and reads the same field.
type sourceEdit struct{ old, now source }

// KeepsKey reports whether a policy with the key now reads the same fields of a request as one with old.
func KeepsKey(old, now []string) bool {
	_, sameSources := pairSources(old, now)
	return sameSources
}

// pairSources matches each source in the entries old with its successor in now. ok is false if one has
// none, so that requests get their values from elsewhere. A further source at the end of an entry does
// not count, because it is read only if the others have no value.
func pairSources(old, now []string) (pairs []sourceEdit, ok bool) {
	if len(old) != len(now) {
		return nil, false
	}
	for i := range old {
		after := alternatives(now[i])
		for j, s := range alternatives(old[i]) {
			if j == len(after) || !s.readsSameAs(after[j]) {
				return nil, false
			}
			pairs = append(pairs, sourceEdit{s, after[j]})
		}
	}
	return pairs, true
}
