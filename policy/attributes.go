package policy

import "net/netip"

// Attributes describes a request. Policies match on it and build keys from it. A method
// returns the zero value for anything that the request lacks. The methods are called from
// one goroutine at a time, and the caller may retain the returned strings.
//
// An implementation may also implement [Claims] and [Body]. If it has a method RawQuery()
// string, parameters that net/url rejects are read too.
type Attributes interface {
	// Method returns the request's method, such as "GET".
	Method() string
	// Host returns the requested host, with or without a port, in any letter case.
	Host() string
	// Path returns the path as it was sent: percent-encoded and not cleaned. Empty means
	// the root. It may include a query, or be a whole URL.
	Path() string
	// Addr returns the client's address, or the zero Addr if it is unknown.
	Addr() netip.Addr
	// IPKey returns the key value for the client's address: its network prefix, or a
	// fixed word for all clients without an address.
	IPKey() string
	// Header returns the first value of a header. The name is in canonical form, such as
	// "X-Api-Key".
	Header(name string) string
	// Cookie returns the value of the first cookie with the given name.
	Cookie(name string) string
	// Query returns the first value of a query parameter, decoded.
	Query(name string) string
	// Repeats returns the values after the first, in order, of a repeated header
	// (KeyHeader), cookie (KeyCookie) or query parameter (KeyQuery).
	Repeats(kind KeyKind, name string) []string
	// Attr returns the value of a custom attribute that the caller supplied.
	Attr(name string) string
}
