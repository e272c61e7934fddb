package policy

import (
	"net/netip"
	"strings"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// Values implements [Attributes] for a caller without an HTTP request, such as a queue worker:
//
//	policy.Values{Attrs: map[string]string{"team": "search", "model": "small"}}
//
// All fields are optional.
type Values struct {
	// Attrs holds the values of attr:NAME.
	Attrs map[string]string
	// RequestMethod, RequestHost and RequestPath are as a client sends them. The path may
	// include a query.
	RequestMethod, RequestHost, RequestPath string
	// Headers holds one value for each header. Names are case-insensitive.
	Headers map[string]string
	// IP is the client's address.
	IP netip.Addr
	// AddressBits are the prefix lengths of the key for IP. 0 means 32 for IPv4 and 64 for IPv6.
	AddressBits AddressBits
}

// Method returns v.RequestMethod.
func (v Values) Method() string { return v.RequestMethod }

// Host returns v.RequestHost.
func (v Values) Host() string { return v.RequestHost }

// Path returns v.RequestPath.
func (v Values) Path() string { return v.RequestPath }

// Addr returns v.IP.
func (v Values) Addr() netip.Addr { return v.IP }

// IPKey returns the network of v.IP, as package httpapi writes it.
func (v Values) IPKey() string {
	if !v.IP.IsValid() {
		return unknownAddress
	}
	addr := ipnet.Unmap(v.IP)
	length := v.AddressBits.withDefaults(AddressBits{IPv4: 32, IPv6: 64}).forAddr(addr)
	return netip.PrefixFrom(addr, min(length, addr.BitLen())).Masked().String()
}

// Header returns the value of a header.
func (v Values) Header(name string) string {
	if value, ok := v.Headers[name]; ok {
		return value
	}
	var found string
	for written, value := range v.Headers {
		if strings.EqualFold(written, name) {
			found = max(found, value) // does not depend on the order of the map
		}
	}
	return found
}

// Cookie returns the first value of a cookie in the Cookie header.
func (v Values) Cookie(name string) string {
	first, _ := splitFirst(v.all(KeyCookie, name))
	return first
}

// Query returns the first value of a parameter in v.RequestPath.
func (v Values) Query(name string) string {
	first, _ := splitFirst(v.all(KeyQuery, name))
	return first
}

// Repeats returns the values after the first of a cookie or a parameter.
func (v Values) Repeats(kind KeyKind, name string) []string {
	_, others := splitFirst(v.all(kind, name))
	return others
}

// Attr returns v.Attrs[name].
func (v Values) Attr(name string) string { return v.Attrs[name] }

// all returns the values of a cookie or a parameter.
func (v Values) all(kind KeyKind, name string) []string {
	switch kind {
	case KeyCookie:
		return httpsyntax.AppendCookies(nil, v.Header("Cookie"), name)
	case KeyQuery:
		target, _, _ := strings.Cut(v.RequestPath, "#")
		_, query, _ := strings.Cut(target, "?")
		return httpsyntax.AppendParameters(nil, query, name)
	default:
		return nil
	}
}
