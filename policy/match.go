package policy

import (
	"iter"
	"net/netip"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy/internal/pathmatch"
	"github.com/murmurate/murmurate/policy/internal/textindex"
)

// Match selects requests: all of its conditions must hold. The zero value selects every
// request. It covers every spelling of a request that a common framework would route to
// the same handler.
type Match struct {
	// Host is a host name, or *.example.com for all below example.com. Letter case
	// and port are ignored. Empty: any.
	Host string `json:"host,omitempty" yaml:"host,omitempty"`
	// Path is a pattern of the normalized path ([NormalPath]). A segment is literal
	// text, in which * matches any characters; or ** for any number of segments; or
	// {name} for one segment that a key can use. /login also matches /index.php/login
	// and /login.json, and /login.php matches /login.php/x. Empty: any.
	Path string `json:"path,omitempty" yaml:"path,omitempty"`
	// Method lists methods, in upper case. GET includes HEAD. Empty: any.
	Method []string `json:"method,omitempty" yaml:"method,omitempty"`
	// Header, Query and Attribute list fields that the request must have. A repeated
	// header or parameter matches if any of its values does.
	Header    []Field `json:"header,omitempty" yaml:"header,omitempty"`
	Query     []Field `json:"query,omitempty" yaml:"query,omitempty"`
	Attribute []Field `json:"attribute,omitempty" yaml:"attribute,omitempty"`

	// Hosts and Paths are alternatives to Host and Path: any one is enough.
	Hosts []string `json:"hosts,omitempty" yaml:"hosts,omitempty"`
	Paths []string `json:"paths,omitempty" yaml:"paths,omitempty"`
	// PathRegex is an RE2 expression that must occur in the normalized path. A key can
	// use its named groups as it does {name}.
	PathRegex string `json:"path_regex,omitempty" yaml:"path_regex,omitempty"`
	// CaseSensitive makes letter case matter in paths.
	CaseSensitive bool `json:"case_sensitive,omitempty" yaml:"case_sensitive,omitempty"`
	// CIDRs are networks, one of which must contain the client's address. Empty: any.
	CIDRs []string `json:"cidrs,omitempty" yaml:"cidrs,omitempty"`
	// HeaderRegex, QueryRegex and AttributeRegex are like Header, Query and Attribute.
	HeaderRegex    []RegexField `json:"header_regex,omitempty" yaml:"header_regex,omitempty"`
	QueryRegex     []RegexField `json:"query_regex,omitempty" yaml:"query_regex,omitempty"`
	AttributeRegex []RegexField `json:"attribute_regex,omitempty" yaml:"attribute_regex,omitempty"`
}

// NormalPath returns the form of a path that policies match and use in keys, so that
// another spelling cannot evade a limit: /login, /login/, //login, /%6Cogin, /x/../login
// and /login;a=b are all /login.
//
//   - Percent-encodings are decoded (RFC 3986, section 6.2.2.2), including reserved
//     characters, as servers do. Those of '/', '%', '?' and '#' are kept, because
//     decoding would change the meaning. A '%' that encodes nothing becomes "%25".
//   - Segment parameters (section 3.3) are removed, from a plain or encoded semicolon
//     on.
//   - Empty segments are dropped, and then dot segments are resolved (section 5.2.4).
//   - A query or fragment is removed. Letter case is kept.
//
// The result begins with '/', ends with '/' only if it is "/", and is its own normal
// form. The empty path is "/".
func NormalPath(path string) string { return pathmatch.Normalize(path) }

// matcher is a compiled Match.
type matcher struct {
	methods  []string
	hosts    textindex.List[*hostPattern] // none: any
	networks ipnet.Table                  // none: any
	path     pathmatch.Matcher
	fields   []fieldMatcher
	// strict is set in exemptions: letter case matters, GET does not include HEAD, and every
	// value of a field and every reading of the path must match.
	strict bool
	// The reasons that mismatch returns.
	notMethod, notHost, notNetwork, notPath string
}

// reportFunc records a validation error or a warning for the field at a path.
type reportFunc func(field, format string, args ...any)

// under returns a reportFunc for fields relative to path. An empty field is path itself.
func (report reportFunc) under(path string) reportFunc {
	return func(field, format string, args ...any) {
		if field != "" {
			field = "." + field
		}
		report(path+field, format, args...)
	}
}

// alternatives yields the field name and value of a setting such as path, if it is set, and then
// of each element of its list form, such as paths[0].
func alternatives(name, one string, more []string) iter.Seq2[string, string] {
	return func(yield func(field, value string) bool) {
		if one != "" && !yield(name, one) {
			return
		}
		for i, value := range more {
			if !yield(indexed(name+"s", i), value) {
				return
			}
		}
	}
}

// joinAlternatives joins the values of a setting and its list form, such as path and paths, with
// "or".
func joinAlternatives(one string, more []string) string {
	if one != "" {
		more = append([]string{one}, more...)
	}
	return strings.Join(more, " or ")
}

// compile compiles m. The matcher is unusable if an error was reported.
func (m *Match) compile(strict bool, report reportFunc) *matcher {
	c := &matcher{
		methods:    slices.Clone(m.Method),
		strict:     strict,
		notMethod:  "method: is not " + joinAlternatives("", m.Method),
		notHost:    "host: is not " + joinAlternatives(m.Host, m.Hosts),
		notNetwork: "cidr: the client's address is not in " + joinAlternatives("", m.CIDRs),
		notPath:    "path: is not " + joinAlternatives(m.Path, m.Paths),
	}
	for i, list := range [][]string{m.Hosts, m.Paths, m.CIDRs} {
		if list != nil && len(list) == 0 {
			report([]string{"hosts", "paths", "cidrs"}[i], "is an empty list: give it an entry, or remove it to match any")
		}
	}
	seen := make(map[string]bool)
	for i, method := range m.Method {
		checkMethod(method, seen, indexed("method", i), report)
	}
	if !strict && seen[methodGet] && !seen[methodHead] {
		c.methods = append(c.methods, methodHead)
	}
	var hosts []*hostPattern
	for field, written := range alternatives("host", m.Host, m.Hosts) {
		host, err := parseHostPattern(written)
		if err != nil {
			report(field, "%v", err)
		}
		hosts = append(hosts, &host)
	}
	c.hosts = textindex.NewList(hosts, (*hostPattern).glob)
	var networks []netip.Prefix
	for field, written := range alternatives("cidr", "", m.CIDRs) {
		network, err := parseNetwork(written)
		if err != nil {
			report(field, "%v", err)
		}
		networks = append(networks, network)
	}
	c.networks = ipnet.NewTable(networks)
	anyCase := !strict && !m.CaseSensitive
	c.path = pathmatch.New(alternatives("path", m.Path, m.Paths), anyCase, report)
	if m.PathRegex != "" {
		if err := c.path.AddRegex(m.PathRegex); err != nil {
			report("path_regex", "%v", err)
		}
	}
	switch {
	case m.PathRegex != "" && c.path.HasPatterns():
		c.notPath += ", or does not match " + m.PathRegex
	case m.PathRegex != "":
		c.notPath = "path: does not match " + m.PathRegex
	}
	c.addFields("header", KeyHeader, m.Header, m.HeaderRegex, report)
	c.addFields("query", KeyQuery, m.Query, m.QueryRegex, report)
	c.addFields("attribute", KeyAttr, m.Attribute, m.AttributeRegex, report)
	return c
}

// checkMethod validates one element of a list of methods, and adds it to seen.
func checkMethod(method string, seen map[string]bool, field string, report reportFunc) {
	switch {
	case !httpsyntax.IsToken(method):
		report(field, "must be a method such as GET, got %q", clip(method))
	case method != strings.ToUpper(method):
		report(field, "methods are compared exactly, in upper case: write %q, not %q", clip(strings.ToUpper(method)), clip(method))
	case seen[method]:
		report(field, "%q is listed twice", clip(method))
	}
	seen[method] = true
}

// mismatch returns the reason why v does not match, or "" if it does. The reason never
// quotes the request. Unless c is strict, it stores the matched path and its captures in
// v, for building keys.
func (c *matcher) mismatch(v *view) string {
	if !c.strict {
		v.route = nil
		v.routed = ""
		v.ambiguous = false
		v.pathIndex = sentPath
	}
	switch {
	case len(c.methods) > 0 && !slices.Contains(c.methods, v.method):
		return c.notMethod
	case len(c.hosts.Items) > 0 && !c.matchesHost(v.url().host):
		return c.notHost
	case !c.path.MatchesAll() && !c.matchesPath(v):
		return c.notPath
	case c.networks.Len() > 0 && !c.networks.Contains(v.address()):
		return c.notNetwork
	}
	for i := range c.fields {
		if why := c.fields[i].mismatch(v, c.strict); why != "" {
			return why
		}
	}
	return ""
}

// matchesHost reports whether any of c's hosts matches host.
func (c *matcher) matchesHost(host string) bool {
	var room textindex.Room[*hostPattern]
	return slices.ContainsFunc(c.hosts.Candidates(&room, host), func(h *hostPattern) bool { return h.match(host) })
}

// matchesPath reports whether any reading of v's path matches, or if c is strict, all.
func (c *matcher) matchesPath(v *view) bool {
	if !c.strict {
		return c.route(v)
	}
	return c.path.MatchStrictly(v.paths(), v.routed)
}

// route finds the first of v's paths that c matches, and stores it and its captures in v.
func (c *matcher) route(v *view) bool {
	u := v.url()
	for i := range u.pathCount() {
		if u.rewritten && i <= appPath {
			i = appPath - i // the handler's parameters come from the rewritten path, so that goes first
		}
		readings := u.path(i)
		v.routed = c.path.Find(readings, &v.captures)
		if v.routed == "" {
			continue
		}
		v.route = &c.path
		v.pathIndex = i
		v.ambiguous = readings.Dotted() && c.path.DropConflicts(readings, &v.captures)
		return true
	}
	return false
}
