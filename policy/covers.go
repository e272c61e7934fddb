package policy

import (
	"slices"
	"strings"

	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// tooBroadWarning returns a warning if e exempts every request that selected matches, or
// a whole address family. Otherwise it returns "".
func (e *exemption) tooBroadWarning(selected *matcher) string {
	switch {
	case !e.matcher.covers(selected):
		return ""
	case len(e.matcher.networks) == 0:
		return "exempts whatever the policy matches, so its limits never deny: narrow it, or remove the policy"
	}
	for _, network := range e.matcher.networks {
		switch {
		case network.Bits() > 0:
		case network.Addr().Is4():
			return "exempts every client that has an IPv4 address: list specific networks"
		default:
			return "exempts every client that has an IPv6 address: list specific networks"
		}
	}
	return ""
}

// covers reports whether m matches every request that other matches. It returns false if
// it cannot tell. It ignores ambiguous paths, letter case, HEAD and networks.
func (m *matcher) covers(other *matcher) bool {
	if len(m.methods) > 0 && (len(other.methods) == 0 || slices.ContainsFunc(other.methods, func(method string) bool {
		return !slices.Contains(m.methods, method) && (method != methodHead || !slices.Contains(other.methods, methodGet))
	})) {
		return false
	}
	return len(m.fields) == 0 && m.path.regex == nil &&
		coverAll(m.hosts, other.hosts, func(a, b hostPattern) bool { return a.covers(&b) }) &&
		(coverAll(m.path.patterns, other.path.patterns, (*pathPattern).covers) ||
			slices.ContainsFunc(m.path.patterns, func(p *pathPattern) bool { return p.covers(nil) }))
}

// coverAll reports whether each of others is covered by one of patterns. An empty list
// matches everything.
func coverAll[T any](patterns, others []T, covers func(pattern, other T) bool) bool {
	return len(patterns) == 0 || (len(others) > 0 && !slices.ContainsFunc(others, func(other T) bool {
		return !slices.ContainsFunc(patterns, func(p T) bool { return covers(p, other) })
	}))
}

// covers reports whether h matches every host that other matches.
func (h *hostPattern) covers(other *hostPattern) bool {
	if other.suffix != "" { // only a wildcard covers a wildcard
		return strings.HasSuffix(other.suffix, h.suffix) && h.suffix != ""
	}
	return h.match(other.name)
}

// covers reports whether p matches every path that other matches. It returns false if it
// cannot tell. A nil other matches every path.
func (p *pathPattern) covers(other *pathPattern) bool {
	if other == nil {
		other = &pathPattern{segments: []patternSegment{{kind: anySegments}}}
	}
	for i, s := range p.segments {
		switch {
		case s.kind == anySegments && i == len(p.segments)-1:
			return true
		case i >= len(other.segments):
			return false
		}
		switch o := other.segments[i]; {
		case s.kind == anySegments, o.kind == anySegments:
			if s.kind != o.kind {
				return false
			}
		case s.kind == literalSegment && (o.kind != literalSegment || o.literal != s.literal),
			s.kind == globSegment && !slices.Equal(s.pieces, o.pieces) && (o.kind != literalSegment || !usertext.MatchGlob(s.pieces, o.literal, false, nil)):
			return false
		}
	}
	return len(other.segments) == len(p.segments)
}
