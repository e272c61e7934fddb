package replay

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server"
)

// This file presents the records of an access log to policies, as /gateway
// would present the requests.
//
// There are two differences. A record has attributes, such as the authenticated user,
// which a gateway does not send. And it has no token claims: a logged token has usually
// expired, so jwt:CLAIM counts as absent.

// Request is the [policy.Attributes] of one record at a time. It is not safe for concurrent use.
type Request struct {
	client     *httpapi.ClientAddress
	forwarding string // the header that trusted proxies write; empty if none are trusted
	bits       policy.AddressBits
	proxied    http.Request // reused to ask client

	record      *accesslog.Record
	path, query string
	addr        netip.Addr
	ipKey       string // empty until it is needed
}

var _ policy.Attributes = (*Request)(nil)

// NewRequest returns a Request that finds clients as a node with these validated settings does.
func NewRequest(c *config.HTTP) (*Request, error) {
	client, err := server.ClientAddress(c)
	if err != nil {
		return nil, err
	}
	r := &Request{client: client, bits: policy.AddressBits{IPv4: c.IPv4Prefix, IPv6: c.IPv6Prefix}}
	if !slices.Contains(c.TrustedProxies, httpapi.NoProxies) {
		r.forwarding = http.CanonicalHeaderKey(cmp.Or(c.ClientIPHeader, "X-Forwarded-For"))
		r.proxied.Header = make(http.Header)
	}
	return r, nil
}

// Headers returns the headers that a record must keep besides those that policies name:
// the one that marks a CORS preflight, and the one that trusted proxies write.
func (r *Request) Headers() []string {
	names := []string{"Access-Control-Request-Method"}
	if r.forwarding != "" {
		names = append(names, r.forwarding)
	}
	return names
}

// Set makes r describe record, which must not change while r is read.
func (r *Request) Set(record *accesslog.Record) {
	r.record = record
	r.addr = ipnet.Unmap(record.Addr.WithZone(""))
	r.ipKey = ""
	var absolute bool
	if !strings.HasPrefix(record.Target, "/") {
		_, r.path, r.query, absolute = httpsyntax.SplitURL(record.Target)
	}
	if !absolute {
		target, _, _ := strings.Cut(record.Target, "#")
		r.path, r.query, _ = strings.Cut(target, "?")
	}
	if r.forwarding == "" || !r.addr.IsValid() {
		return
	}
	if lines := appendValues(r.proxied.Header[r.forwarding][:0], record.Headers, r.forwarding); len(lines) > 0 {
		r.proxied.Header[r.forwarding] = lines
		r.proxied.RemoteAddr = r.addr.String()
		r.addr, _ = r.client.Of(&r.proxied)
	}
}

// DefaultKey returns the key of policies that have none: the client's address.
func (r *Request) DefaultKey() string {
	return policy.JoinKey(policy.KeyPart{Kind: policy.KeyIP, Value: r.IPKey()})
}

// Method returns the request's method.
func (r *Request) Method() string { return r.record.Method }

// Host returns the logged host, or else that of an absolute target.
func (r *Request) Host() string {
	if r.record.Host != "" || strings.HasPrefix(r.record.Target, "/") {
		return r.record.Host
	}
	host, _, _, _ := httpsyntax.SplitURL(r.record.Target)
	return host
}

// Path returns the path as the client sent it.
func (r *Request) Path() string { return r.path }

// RawQuery returns the query as the client sent it.
func (r *Request) RawQuery() string { return r.query }

// Addr returns the logged address, or the client's if that is a trusted proxy's.
func (r *Request) Addr() netip.Addr { return r.addr }

// IPKey returns the network of Addr, as [httpapi.ClientAddress.Key] does.
func (r *Request) IPKey() string {
	switch {
	case r.ipKey != "":
	case r.addr.Is4():
		r.ipKey = networkText(r.addr, cmp.Or(r.bits.IPv4, 32))
	case r.addr.Is6():
		r.ipKey = networkText(r.addr, cmp.Or(r.bits.IPv6, 64))
	default:
		r.ipKey = "unknown"
	}
	return r.ipKey
}

func networkText(addr netip.Addr, bits int) string {
	var room [48]byte
	return string(netip.PrefixFrom(addr, bits).Masked().AppendTo(room[:0]))
}

// Header returns the first value of a header.
func (r *Request) Header(name string) string { return firstValue(r.record.Headers, name) }

// Attr returns the first value of an attribute.
func (r *Request) Attr(name string) string { return firstValue(r.record.Attrs, name) }

// Cookie returns the first value of a cookie.
func (r *Request) Cookie(name string) string { return first(r.cookies(name)) }

// Query returns the first value of a parameter.
func (r *Request) Query(name string) string { return first(r.parameters(name)) }

// Repeats returns the values after the first.
func (r *Request) Repeats(kind policy.KeyKind, name string) []string {
	var values []string
	switch kind {
	case policy.KeyQuery:
		values = r.parameters(name)
	case policy.KeyCookie:
		values = r.cookies(name)
	default:
		for i, f := range r.record.Headers {
			if f.Name == name {
				return appendValues(nil, r.record.Headers[i+1:], name)
			}
		}
	}
	return values[min(1, len(values)):]
}

func (r *Request) cookies(name string) (values []string) {
	lines := appendValues(nil, r.record.Headers, "Cookie")
	if len(lines) == 0 {
		return nil
	}
	for _, cookie := range (&http.Request{Header: http.Header{"Cookie": lines}}).CookiesNamed(name) {
		values = append(values, cookie.Value)
	}
	return values
}

// parameters returns what url.ParseQuery would have for name, without building its map.
func (r *Request) parameters(name string) (values []string) {
	for pair := range strings.SplitSeq(r.query, "&") {
		key, value, _ := strings.Cut(pair, "=")
		if key, err := url.QueryUnescape(key); err != nil || key != name || strings.Contains(pair, ";") {
			continue
		}
		if value, err := url.QueryUnescape(value); err == nil {
			values = append(values, value)
		}
	}
	return values
}

func first(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

func firstValue(fields []accesslog.Field, name string) string {
	for _, f := range fields {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

func appendValues(values []string, fields []accesslog.Field, name string) []string {
	for _, f := range fields {
		if f.Name == name {
			values = append(values, f.Value)
		}
	}
	return values
}
