package httpapi

import (
	"net/netip"
	"net/textproto"
	"strings"

	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/policy"
)

// checkAttributes implements policy.Attributes for the "attributes" object of a check.
type checkAttributes struct {
	method, host, path      string
	addr                    netip.Addr
	prefixes                prefixBits
	jwt                     *tokenSource
	token                   *requestToken     // nil: not verified yet
	query, headers, cookies map[string]string // headers by their canonical names
	custom                  map[string]string // attributes that the caller defines
}

var (
	_ policy.Attributes = (*checkAttributes)(nil)
	_ policy.Claims     = (*checkAttributes)(nil)
)

func (a *checkAttributes) Method() string            { return a.method }
func (a *checkAttributes) Host() string              { return a.host }
func (a *checkAttributes) Path() string              { return a.path }
func (a *checkAttributes) Addr() netip.Addr          { return a.addr }
func (a *checkAttributes) IPKey() string             { return a.prefixes.key(a.addr) }
func (a *checkAttributes) Header(name string) string { return a.headers[name] }
func (a *checkAttributes) Cookie(name string) string { return a.cookies[name] }
func (a *checkAttributes) Query(name string) string  { return a.query[name] }
func (a *checkAttributes) Attr(name string) string   { return a.custom[name] }

// Repeats returns nil, because a check gives each name only once.
func (a *checkAttributes) Repeats(policy.KeyKind, string) []string { return nil }

func (a *checkAttributes) Claim(name string) (value string, verified bool, err error) {
	if a.token == nil {
		a.token = a.jwt.read(a, maxKeyWait)
	}
	return a.token.claim(name)
}

func (a *checkAttributes) ClaimList(name string) []string { return a.token.list(name) }

// attributes reads the "attributes" object of a check.
func (r *reader) attributes() (*checkAttributes, error) {
	a := &checkAttributes{custom: make(map[string]string), prefixes: defaultPrefixes}
	err := r.members(func(name string) (err error) {
		switch name {
		case "ip":
			a.addr, err = r.address()
		case "method":
			a.method, err = r.text("")
		case "host":
			a.host, err = r.text("")
		case "path":
			a.path, err = r.text("")
		case "query":
			a.query, err = r.stringMap(keepName)
		case "headers":
			a.headers, err = r.stringMap(textproto.CanonicalMIMEHeaderKey)
		case "cookies":
			a.cookies, err = r.stringMap(keepName)
		default:
			if meant := intendedAttribute(name); meant != "" {
				return problem.Invalid("", "is no attribute of your own, it is too near to what requests have: write "+meant)
			}
			a.custom[name], err = r.scalar()
		}
		return err
	})
	return a, problem.PrefixField("attributes", err)
}

// scalar reads a string, or returns the text of a number or boolean.
func (r *reader) scalar() (string, error) {
	switch c := r.next(); {
	case c == '-' || (c >= '0' && c <= '9') || c == 't' || c == 'f':
		return string(r.literal()), nil
	default:
		return r.text("")
	}
}

// intendedAttribute returns the built-in attribute that name probably misspells, or "". A
// misspelled name would never match, which would silently disable a limit.
func intendedAttribute(name string) string {
	switch lower := strings.ToLower(name); lower {
	case "ip", "method", "host", "path", "query", "headers", "cookies":
		return lower
	case "header", "cookie":
		return lower + "s"
	case "queries":
		return "query"
	}
	return ""
}

// keepName is the normalization for stringMap that leaves names unchanged.
func keepName(name string) string { return name }

// stringMap reads an object of strings. It normalizes the names with form.
func (r *reader) stringMap(form func(name string) string) (map[string]string, error) {
	texts := make(map[string]string)
	err := r.members(func(name string) error {
		key := form(name)
		if _, twice := texts[key]; twice {
			return problem.Invalid("", "is given twice")
		}
		text, err := r.text("")
		texts[key] = text
		return err
	})
	return texts, err
}

// members reads an object with arbitrary names. It calls set for each name, with the reader
// positioned at the value, and skips null values. It adds the name to the field path of set's
// errors.
func (r *reader) members(set func(name string) error) error {
	if r.next() != '{' {
		return r.wrongType("", "an object")
	}
	r.pos++
	seen := make(map[string]bool)
	for r.more('}') {
		r.next()
		name, err := unquote(r.quoted())
		switch {
		case err != nil:
			return problem.Invalid("", "holds a name that "+err.Error())
		case seen[name]:
			return problem.Invalid(problem.Clip(name), "is given twice")
		}
		seen[name] = true
		r.next()
		r.pos++ // the colon
		if r.next() == 'n' {
			r.literal()
			continue
		}
		if err := set(name); err != nil {
			return problem.PrefixField(problem.Clip(name), err)
		}
	}
	return nil
}

// address reads the address of a client.
func (r *reader) address() (netip.Addr, error) {
	text, err := r.text("")
	if err != nil {
		return netip.Addr{}, err
	}
	addr, err := netip.ParseAddr(text)
	if err != nil || addr.Zone() != "" {
		return netip.Addr{}, problem.Invalid("", // the message omits the value, which may be part of a key
			"must be an IP address without port and zone, such as 203.0.113.9; leave it out if there is none")
	}
	return addr.Unmap(), nil
}
