package policy

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy/internal/pathmatch"
)

const (
	methodGet     = "GET"
	methodHead    = "HEAD"
	methodPost    = "POST"
	methodOptions = "OPTIONS"
)

// view is a request, normalized for matching. It also holds the state of the latest
// match.
type view struct {
	Attributes
	method string
	// Many policies need neither the URL nor the address, so url and address fill these on first use.
	cachedURL       requestURL
	cachedAddr      netip.Addr
	hasURL, hasAddr bool

	// The result of the latest path match, from which keys are built.
	route     *pathmatch.Matcher // nil: it has no path condition, or that failed
	routed    string             // the reading or alias that it matched
	captures  pathmatch.Captures
	pathIndex int // which of the request's paths it matched; see requestURL.path

	// ambiguous is set if the key leaves out a value that may be blocked: one of several
	// that differ, or the address key of a preflight.
	ambiguous bool
	choice    choice
	// fellBack is set if a part of the latest key lacks a value for its first source.
	fellBack bool
	// missing is the first part of the latest key that has no value, counting from 1. 0: none.
	missing int32
}

// choice says which of a field's differing values a view uses.
type choice uint8

const (
	chooseNone choice = iota
	chooseFirst
	chooseLast
)

// requestURL is the normalized host and path of a request.
type requestURL struct {
	host  string
	paths pathmatch.Readings // of the path as it was sent
	// further holds the readings of the request's [httpsyntax.Paths], beginning with App if
	// hasAppPath is set.
	further    []pathmatch.Readings
	hasAppPath bool
	// rewritten is set if App is not just the sent path without a prefix.
	rewritten bool
	query     string // the query, if Path included one
	// respelled is set if the path was a URL, or the host had several ports.
	respelled bool
}

// Indexes for requestURL.path.
const (
	sentPath = 0
	appPath  = 1 // if hasAppPath is set
)

// pathCount returns the number of paths that the request has, at least 1.
func (u *requestURL) pathCount() int { return 1 + len(u.further) }

// path returns the readings of one of the request's paths.
func (u *requestURL) path(i int) *pathmatch.Readings {
	if i == sentPath {
		return &u.paths
	}
	return &u.further[i-1]
}

// addPaths adds the names that the request has in its application.
func (u *requestURL) addPaths(method string, paths httpsyntax.Paths) {
	all := paths.Others
	if paths.App != "" {
		all = append([]string{paths.App}, all...)
		u.hasAppPath = true
	}
	for _, path := range all {
		var readings pathmatch.Readings
		readings.Parse(method, path)
		u.further = append(u.further, readings)
	}
	u.rewritten = u.hasAppPath && !strings.HasSuffix(u.paths.Normal(), u.path(appPath).Normal())
}

// paths returns the readings of the path that the latest match has used.
func (v *view) paths() *pathmatch.Readings { return v.url().path(v.pathIndex) }

// newView normalizes the method of a, which may be nil. Other values are read on demand.
func newView(a Attributes) (v view) {
	if a == nil {
		a = emptyAttributes{}
	}
	v.Attributes = a
	v.method = a.Method()
	if v.method != methodGet && v.method != methodPost {
		v.method = strings.ToUpper(strings.TrimSpace(v.method))
	}
	return v
}

// address returns the client's address, which has no zone and is not IPv4-mapped.
func (v *view) address() netip.Addr {
	if !v.hasAddr {
		v.cachedAddr = ipnet.Unmap(v.Addr().WithZone(""))
		v.hasAddr = true
	}
	return v.cachedAddr
}

// url returns the request's host and path.
func (v *view) url() *requestURL {
	if !v.hasURL {
		v.parseURL()
	}
	return &v.cachedURL
}

// parseURL fills v.cachedURL.
func (v *view) parseURL() {
	v.hasURL = true
	u := &v.cachedURL
	host := v.Host()
	path := v.Path()
	if !strings.HasPrefix(path, "/") {
		if urlHost, urlPath, query, ok := httpsyntax.SplitURL(path); ok {
			host = cmp.Or(host, urlHost)
			path = urlPath
			u.query = query
			u.respelled = true
		}
	}
	u.host = normalHost(host)
	if name, _, ports := strings.Cut(u.host, ":"); ports && !isIPv6(u.host) { // Express reads a:80:80 as a
		u.host = normalHost(name)
		u.respelled = true
	}
	if u.paths.Parse(v.method, path) && u.query == "" {
		path, _, _ = strings.Cut(path, "#")
		_, u.query, _ = strings.Cut(path, "?")
	}
	if routed, ok := v.Attributes.(httpsyntax.Routed); ok {
		u.addPaths(v.method, routed.Paths())
	}
}

// respelled reports whether v may differ from v.asSent.
func (v *view) respelled() bool { return v.method != v.Method() || v.url().respelled }

// asSent returns a view with the method, host and path as the client sent them. It normalizes
// the host and path, but skips the other rewriting of newView and parseURL.
func (v *view) asSent() view {
	l := view{Attributes: v.Attributes, method: v.Method(), cachedURL: requestURL{host: normalHost(v.Host())}, hasURL: true}
	l.cachedURL.paths.Parse(v.method, v.Path())
	l.routed = v.routed
	return l
}

// rawValues returns the values of a header, cookie, parameter or attribute as
// [Attributes] reports them.
func (v *view) rawValues(s *source) (first string, others []string) {
	switch s.kind {
	case KeyHeader:
		return v.Header(s.lookup), v.Repeats(s.kind, s.lookup)
	case KeyCookie:
		return v.Cookie(s.name), v.Repeats(s.kind, s.name)
	case KeyQuery:
		return v.Query(s.name), v.Repeats(s.kind, s.name)
	default:
		return v.Attr(s.name), nil
	}
}

// values returns the request's values for the source s, neither trimmed nor normalized. s must
// not be a JWT claim.
func (v *view) values(s *source) (first string, others []string) {
	switch s.kind {
	case KeyIP:
		return s.network(v), nil
	case KeyHeader, KeyAttr:
		return v.rawValues(s)
	case KeyCookie, KeyQuery:
		return v.lenientValues(s)
	case KeyBody:
		if body, ok := v.Attributes.(Body); ok {
			return splitFirst(body.BodyField(s.name))
		}
	case KeyMethod:
		if v.method == methodHead {
			return methodGet, nil
		}
		return v.method, nil
	case KeyHost:
		return v.url().host, nil
	case KeyPath:
		switch {
		case s.name != "" && !utf8.ValidString(v.captures[s.capture]):
			return v.captures[s.capture], []string{""} // ambiguous, because many servers replace such bytes
		case s.name != "":
			return v.captures[s.capture], nil
		case v.route != nil:
			return v.route.KeySpelling(v.routed), nil
		}
		return v.url().paths.KeyPath(), nil
	default: // global has no value
	}
	return "", nil
}

// lenientParser is implemented by Attributes that have the values of one cookie or parameter
// without the whole Cookie header or query, which a remote client does not send.
type lenientParser interface {
	LenientValues(kind KeyKind, name string) []string
}

// lenientValues returns the values of a cookie or parameter, including those that a strict
// parser drops, and those of a query that came with the path.
func (v *view) lenientValues(s *source) (first string, others []string) {
	first, others = v.rawValues(s)
	var room [2]string
	all := room[:0]
	switch parser, parses := v.Attributes.(lenientParser); {
	case parses:
		all = parser.LenientValues(s.kind, s.name)
		if len(all) == 0 && s.kind == KeyQuery {
			all = httpsyntax.AppendParameters(room[:0], v.url().query, s.name)
		}
	case s.kind == KeyCookie:
		all = httpsyntax.AppendCookies(all, v.Header("Cookie"), s.name)
		for _, line := range v.Repeats(KeyHeader, "Cookie") {
			all = httpsyntax.AppendCookies(all, line, s.name)
		}
	default:
		query := v.url().query
		if raw, ok := v.Attributes.(interface{ RawQuery() string }); ok {
			query = cmp.Or(raw.RawQuery(), query)
		}
		all = httpsyntax.AppendParameters(all, query, s.name)
	}
	// A value that the caller gave by name stands if the header or query lacks it.
	if len(all) == 0 || (first != "" && !slices.Contains(all, strings.Trim(first, " \t")) && !slices.Contains(all, first)) {
		return first, others
	}
	return all[0], append([]string(nil), all[1:]...)
}

func splitFirst(values []string) (first string, others []string) {
	if len(values) == 0 {
		return "", nil
	}
	return values[0], values[1:]
}

// singleValue returns the normalized value of s in the request. If there are several
// different values it returns "", because the server may use any of them. The error comes
// from [Claims].
func (v *view) singleValue(s *source) (string, error) {
	if s.kind == KeyJWT {
		value, _, err := v.claim(s.name)
		return s.normalize(value), err
	}
	first, others := v.values(s)
	if v.choice == chooseLast && len(others) > 0 {
		first = others[len(others)-1]
	}
	value := s.normalize(s.trim(first))
	for _, other := range others {
		if v.choice == chooseNone && s.normalize(s.trim(other)) != value {
			v.ambiguous = true
			return "", nil
		}
	}
	return value, nil
}

// claim returns a claim of the request's token, or "" if the attributes have no claims.
func (v *view) claim(name string) (value string, verified bool, err error) {
	if claims, ok := v.Attributes.(Claims); ok {
		value, verified, err = claims.Claim(name)
		if err == nil {
			return value, verified, nil
		}
	}
	return "", false, err
}

// formerValue returns the spelling that the first release gave the value of s in keys.
func (v *view) formerValue(s *source, value string) string {
	switch s.kind {
	case KeyHeader, KeyCookie, KeyQuery, KeyAttr:
		if s.kind != KeyCookie && !s.lower && !s.trimmed && !s.isCredential() {
			return value
		}
		first, _ := v.rawValues(s)
		return cmp.Or(s.trim(first), value)
	case KeyMethod:
		return v.Method()
	case KeyHost:
		return cmp.Or(normalHost(v.Host()), value)
	case KeyPath:
		switch {
		case s.name != "":
			return v.captures[s.capture]
		case v.respelled():
			return NormalPath(v.Path())
		}
		return v.paths().Normal()
	default:
		return value
	}
}

// clientKey returns the address key of the client, or of the connection's peer if no
// client address source is configured.
func (v *view) clientKey() string {
	if peer, ok := v.Attributes.(interface{ PeerKey() string }); ok {
		return peer.PeerKey()
	}
	return v.IPKey()
}

// isPreflight reports whether the request is a CORS preflight, which browsers send without
// credentials.
func (v *view) isPreflight() bool {
	return v.method == methodOptions && v.Header("Access-Control-Request-Method") != ""
}
