package httpapi

import (
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// Key selects the part of a request by which a [Middleware] counts it. Keys of different kinds
// never share a counter: a header that holds an address does not use up that address's limit.
// The zero value is not usable.
//
// Requests that lack the key, such as those with a missing or empty header, are counted by their
// address, so omitting the key does not bypass the limit. Under a policy with a durable limit they
// share one counter. [FirstOf] gives them another key, and [WithSkip] lets them pass.
//
// A client that can choose the value freely, such as an unverified header or an invented
// method, gets as many counters as it likes. Limit by something that the application
// authenticates, or by [ByClientAddress].
type Key = request.Key

// ByHeader keys requests by the named header. The name is case-insensitive. A header that is
// repeated with different values counts as missing, because the application could use any of
// them. Policies with money, soft or durable limits refuse such a request.
// Equivalent values of Authorization, such as "Bearer k" and "bearer k", are one key.
func ByHeader(name string) Key {
	switch {
	case !httpsyntax.IsToken(name):
		return request.InvalidKey("ByHeader needs the name of a header field, such as X-Api-Key")
	case strings.EqualFold(name, "Host"):
		return request.InvalidKey("ByHeader does not see the Host field, which net/http takes out of the header; use ByHost")
	}
	canonical := http.CanonicalHeaderKey(name)
	return request.PartKey(policy.KeyHeader, strings.ToLower(name), func(r *http.Request) string {
		return commonValue(r.Header[canonical])
	})
}

// ByCookie keys requests by the named cookie. The name is case-sensitive. A cookie that is
// repeated with different values counts as missing.
func ByCookie(name string) Key {
	if !httpsyntax.IsToken(name) {
		return request.InvalidKey("ByCookie needs the name of a cookie, such as session")
	}
	return request.PartKey(policy.KeyCookie, name, func(r *http.Request) string {
		var values []string
		for _, line := range r.Header["Cookie"] {
			values = httpsyntax.AppendCookies(values, line, name)
		}
		return commonValue(values)
	})
}

// commonValue returns the value that all of values have after trimming spaces, or "" if they
// differ.
func commonValue(values []string) string {
	if len(values) == 0 {
		return ""
	}
	first := httpsyntax.TrimSpace(values[0]) // HTTP/1 has done so, HTTP/2 may not have
	for _, other := range values[1:] {
		if httpsyntax.TrimSpace(other) != first {
			return ""
		}
	}
	return first
}

// ByPathValue keys requests by a wildcard of the route's pattern ([http.Request.PathValue]).
// The middleware must be inside the router, as in mux.Handle(pattern, middleware(handler)).
// Outside it, every request lacks the key.
func ByPathValue(name string) Key {
	if name == "" {
		return request.InvalidKey("ByPathValue needs the name of a wildcard, such as tenant for /{tenant}/orders")
	}
	return request.PartKey(policy.KeyPath, name, func(r *http.Request) string { return r.PathValue(name) })
}

// ByPattern keys requests by their route's pattern ([http.Request.Pattern]), so that each
// route has one counter for all clients. Use [Join] to count each client separately. As for
// [ByPathValue], the middleware must be inside the router.
func ByPattern() Key {
	return request.PartKey(policy.KeyPattern, "", func(r *http.Request) string { return r.Pattern })
}

// ByMethod keys requests by their method, including nonstandard ones. HEAD counts as GET.
func ByMethod() Key {
	return request.PartKey(policy.KeyMethod, "", func(r *http.Request) string { return r.Method })
}

// ByHost keys requests by their host, in lower case and without the port.
func ByHost() Key {
	return request.PartKey(policy.KeyHost, "", func(r *http.Request) string {
		host := strings.ToLower(r.Host)
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		return strings.TrimSuffix(host, ".")
	})
}

// ByClientAddress keys requests by the prefix of the client's address, which a finds. a must
// not be nil, because there is no safe default for which proxies to trust.
func ByClientAddress(a *ClientAddress) Key {
	if a == nil {
		return request.InvalidKey("ByClientAddress needs the result of NewClientAddress; was its error looked at?")
	}
	return request.AddressKey(a)
}

// ByFunc keys requests by what f returns, such as the authenticated user. f must be safe for
// concurrent use.
//
// Used alone, the result is the key itself, so the counter of "user:42" is read and reset
// under that name. Results that start like keys of other kinds (ip=, header:...) or are
// invalid ([policy.CheckKey]) get a prefix. In [Join] and [FirstOf], the result is a part like
// any other.
func ByFunc(f func(*http.Request) string) Key {
	if f == nil {
		return request.InvalidKey("ByFunc needs a function")
	}
	return request.PartKey(policy.KeyFunc, "", f)
}

// Join keys requests by all of keys, so that each combination has its own counter. "a_b" with
// "c" differs from "a" with "b_c".
func Join(keys ...Key) Key {
	if misuse := firstMisuse("Join", keys); misuse != "" {
		return request.InvalidKey(misuse)
	}
	return request.JoinedKey(slices.Clone(keys))
}

// FirstOf keys requests by the first of keys that they have, such as an API key or else the
// client's address. A request has a [Join] if it has all of its parts. A request that has none
// of keys counts as lacking the last.
func FirstOf(keys ...Key) Key {
	if misuse := firstMisuse("FirstOf", keys); misuse != "" {
		return request.InvalidKey(misuse)
	}
	return request.FirstKey(slices.Clone(keys))
}

// firstMisuse describes the first invalid one of keys, or returns "". maker is the name of the
// function that combines them.
func firstMisuse(maker string, keys []Key) string {
	if len(keys) == 0 {
		return maker + " needs at least one key"
	}
	for i := range keys {
		if misuse := keys[i].Validate(); misuse != "" {
			return misuse
		}
	}
	return ""
}
