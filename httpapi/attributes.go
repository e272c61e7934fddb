package httpapi

import (
	"net/netip"
	"net/textproto"
	"strings"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/policy"
)

// checkAttributes implements policy.Attributes for the "attributes" object of a check.
type checkAttributes struct {
	method, host, path      string
	addr                    netip.Addr
	prefixes                request.Prefixes
	jwt                     *request.TokenSource
	token                   *request.Token    // nil: not verified yet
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
func (a *checkAttributes) IPKey() string             { return a.prefixes.Key(a.addr) }
func (a *checkAttributes) Header(name string) string { return a.headers[name] }
func (a *checkAttributes) Cookie(name string) string { return a.cookies[name] }
func (a *checkAttributes) Query(name string) string  { return a.query[name] }
func (a *checkAttributes) Attr(name string) string   { return a.custom[name] }

// Repeats returns nil, because a check gives each name only once.
func (a *checkAttributes) Repeats(policy.KeyKind, string) []string { return nil }

func (a *checkAttributes) Claim(name string) (value string, verified bool, err error) {
	if a.token == nil {
		a.token = a.jwt.Read(a, request.MaxKeyWait)
	}
	return a.token.Claim(name)
}

func (a *checkAttributes) ClaimList(name string) []string { return a.token.List(name) }

// readAttributes reads the "attributes" object of a check. It normalizes the address with addressForm.
func readAttributes(r *jsonreader.Reader, addressForm func(string) string) (*checkAttributes, error) {
	a := &checkAttributes{custom: make(map[string]string), prefixes: request.DefaultPrefixes}
	err := r.Members(func(name string) (err error) {
		switch name {
		case "ip":
			a.addr, err = readAddress(r, addressForm)
		case "method":
			a.method, err = r.Text("")
		case "host":
			a.host, err = r.Text("")
		case "path":
			a.path, err = r.Text("")
		case "query":
			a.query, err = readStringMap(r, asWritten)
		case "headers":
			a.headers, err = readStringMap(r, textproto.CanonicalMIMEHeaderKey)
		case "cookies":
			a.cookies, err = readStringMap(r, asWritten)
		default:
			if meant := intendedAttribute(name); meant != "" {
				return response.Invalid("", "is no attribute of your own, it is too near to what requests have: write "+meant)
			}
			a.custom[name], err = r.Scalar()
		}
		return err
	})
	return a, response.PrefixField("attributes", err)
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

// asWritten is the normalization that leaves a text unchanged.
func asWritten(text string) string { return text }

// readStringMap reads an object of strings. It normalizes the names with form.
func readStringMap(r *jsonreader.Reader, form func(name string) string) (map[string]string, error) {
	texts := make(map[string]string)
	err := r.Members(func(name string) error {
		key := form(name)
		if _, twice := texts[key]; twice {
			return response.Invalid("", "is given twice")
		}
		text, err := r.Text("")
		texts[key] = text
		return err
	})
	return texts, err
}

// readAddress reads the address of a client.
func readAddress(r *jsonreader.Reader, form func(string) string) (netip.Addr, error) {
	text, err := r.Text("")
	if err != nil {
		return netip.Addr{}, err
	}
	addr, err := netip.ParseAddr(form(text))
	if err != nil || addr.Zone() != "" {
		return netip.Addr{}, response.Invalid("", // the message omits the value, which may be part of a key
			"must be an IP address without port and zone, such as 203.0.113.9; leave it out if there is none")
	}
	return ipnet.Unmap(addr), nil
}
