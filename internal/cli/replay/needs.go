package replay

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// kindDuration is what a concurrency limit needs.
const kindDuration policy.KeyKind = "duration"

// source is a value of a request.
type source struct {
	kind policy.KeyKind
	name string // empty if the kind has only one value
}

// need is a source that some policies read.
type need struct {
	source
	policies []string
}

// needsOf lists what the policies read, in the order of first use.
func needsOf(set *policy.Set) []need {
	var needs []need
	index := make(map[source]int)
	for i := range set.Policies() {
		p := &set.Policies()[i]
		for _, s := range sourcesOf(p) {
			if _, ok := index[s]; !ok {
				index[s] = len(needs)
				needs = append(needs, need{source: s})
			}
			if n := &needs[index[s]]; len(n.policies) == 0 || n.policies[len(n.policies)-1] != p.Name {
				n.policies = append(n.policies, p.Name)
			}
		}
	}
	return needs
}

type sources []source

// sourcesOf lists what p reads, with repeats. p is valid.
func sourcesOf(p *policy.Policy) sources {
	var all sources
	all.addIf(len(p.Key) == 0, policy.KeyIP, "")
	for _, entry := range p.Key {
		all.addWritten(entry)
	}
	all.addWritten(p.Tiers.By)
	for _, c := range p.Counts {
		all.addWritten(c.From)
	}
	for _, a := range p.Anchors {
		all.addWritten(a.From)
	}
	all.addWritten(p.Prices.By)
	all.addMatch(&p.Match)
	if p.Cooldown.Covers != nil {
		all.addMatch(p.Cooldown.Covers)
	}
	for i := range p.Exempt {
		all.addMatch(&p.Exempt[i].Match)
		all.addIf(p.Exempt[i].CIDR != "", policy.KeyIP, "")
	}
	all.addIf(slices.ContainsFunc(p.Overrides, func(o policy.Override) bool { return o.CIDR != "" }), policy.KeyIP, "")
	all.addIf(len(p.Cost.ByMethod) > 0, policy.KeyMethod, "")
	all.addIf(p.Cost.Attr != "", policy.KeyAttr, p.Cost.Attr)
	for _, c := range p.Cost.Named {
		all.addIf(c.Attr != "", policy.KeyAttr, c.Attr)
	}
	all.addIf(slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool { return l.Algorithm == limiter.Concurrency }), kindDuration, "")
	return all
}

func (all *sources) addIf(used bool, kind policy.KeyKind, name string) {
	if kind == policy.KeyHeader {
		name = http.CanonicalHeaderKey(name)
	}
	if used {
		*all = append(*all, source{kind, name})
	}
}

// addWritten adds sources as a key has them, such as "lower(header:X-User) | ip/24".
func (all *sources) addWritten(alternatives string) {
	for written := range strings.SplitSeq(alternatives, "|") {
		word, name, _ := strings.Cut(policy.BareSource(written), ":")
		word, _, _ = strings.Cut(word, "/")
		kind := policy.KeyKind(word)
		if kind == policy.KeyPath {
			name = "" // a segment needs the path
		}
		all.addIf(kind != "" && kind != policy.KeyGlobal, kind, name)
	}
}

func (all *sources) addMatch(m *policy.Match) {
	all.addIf(m.Host != "" || len(m.Hosts) > 0, policy.KeyHost, "")
	all.addIf(m.Path != "" || len(m.Paths) > 0 || m.PathRegex != "", policy.KeyPath, "")
	all.addIf(len(m.Method) > 0, policy.KeyMethod, "")
	all.addIf(len(m.CIDRs) > 0, policy.KeyIP, "")
	all.addFields(policy.KeyHeader, m.Header, m.HeaderRegex)
	all.addFields(policy.KeyQuery, m.Query, m.QueryRegex)
	all.addFields(policy.KeyAttr, m.Attribute, m.AttributeRegex)
}

func (all *sources) addFields(kind policy.KeyKind, exact []policy.Field, patterns []policy.RegexField) {
	for _, f := range exact {
		all.addIf(true, kind, f.Name)
	}
	for _, f := range patterns {
		all.addIf(true, kind, f.Name)
	}
}

// keep adds the fields that s is read from.
func (s source) keep(f *accesslog.SortFields) {
	switch s.kind {
	case policy.KeyHost:
		f.Host = true
	case policy.KeyPath:
		f.Path = true
	case policy.KeyQuery:
		f.Path = true
		f.Query = true
	case kindDuration:
		f.Duration = true
	case policy.KeyHeader:
		f.Headers = append(f.Headers, s.name)
	case policy.KeyCookie:
		f.Headers = append(f.Headers, "Cookie")
	case policy.KeyAttr:
		f.Attrs = append(f.Attrs, s.name)
	case policy.KeyJWT, policy.KeyBody:
		f.Attrs = append(f.Attrs, attributeFor(s.kind, s.name))
	default: // the address and the method are always kept
	}
}

// metBy reports whether record, which r describes, has a value for s.
func (s source) metBy(record *accesslog.Record, r recordRequest) bool {
	switch s.kind {
	case policy.KeyIP:
		return r.Addr().IsValid()
	case policy.KeyMethod:
		return r.Method() != ""
	case policy.KeyHost:
		return r.Host() != ""
	case policy.KeyPath:
		return record.Target != ""
	case kindDuration:
		return record.Duration > 0
	case policy.KeyQuery:
		return r.Query(s.name) != ""
	case policy.KeyHeader:
		return r.Header(s.name) != ""
	case policy.KeyCookie:
		return r.Cookie(s.name) != ""
	case policy.KeyAttr:
		return r.Attr(s.name) != ""
	default:
		return r.Attr(attributeFor(s.kind, s.name)) != ""
	}
}

func (s source) String() string {
	if s.name == "" {
		return string(s.kind)
	}
	return string(s.kind) + ":" + s.name
}

// warning says that no request met n, and what to do about it.
func (n *need) warning() string {
	field := n.String()
	logged := "it"
	switch n.kind {
	case kindDuration:
		return fmt.Sprintf("%s: no request in the log has a duration, so concurrency limits never fill; "+
			"log it, and map it with --field duration=FIELD", policyList(n.policies))
	case policy.KeyQuery:
		field = "path"
		logged = "the path with its query"
	case policy.KeyCookie:
		field = "header:Cookie"
		logged = "the Cookie header"
	case policy.KeyJWT, policy.KeyBody:
		field = "attr:" + attributeFor(n.kind, n.name)
		logged = "its value"
	default:
	}
	return fmt.Sprintf("%s: no request in the log has a value for %s, so the result may be wrong; log %s, and map it with --field %s=FIELD",
		policyList(n.policies), n.source, logged, field)
}

func policyList(names []string) string {
	const most = 5
	switch {
	case len(names) == 1:
		return "policy " + names[0]
	case len(names) > most:
		return fmt.Sprintf("policies %s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return "policies " + strings.Join(names, ", ")
}
