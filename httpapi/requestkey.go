package httpapi

import (
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/web/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// Key says by what the requests that reach a [Middleware] are told apart, and
// thereby limited. Keys of different kinds never share a counter, whatever
// clients send: a header that holds an address does not spend the limit of
// that address. The zero value is not usable.
//
// Requests that lack what a Key looks for (no such header, or an empty one)
// share one counter, which no request that has it can reach: leaving the key
// out is no way around the limit. [FirstOf] gives them another key, and
// [WithSkip] lets them pass.
//
// What a client makes up freely, such as a header that nobody checks or a
// method that does not exist, gives it as many counters as it likes. Limit by
// what the application authenticates, or by [ByClientAddress].
type Key struct {
	// A Key is a single part with a value, or is made of other keys.
	kind    policy.KeyKind
	name    string
	value   func(*http.Request) string
	address *ClientAddress // of ByClientAddress

	keys    []Key
	firstOf bool // keys are alternatives

	fault string // what to change in how the Key was made
}

// appendParts appends the parts of a request's key.
func (k *Key) appendParts(parts []policy.KeyPart, a *requestAttributes) []policy.KeyPart {
	switch {
	case k.address != nil && k.address == a.address: // policies may need the same text
		return append(parts, policy.KeyPart{Kind: k.kind, Value: a.IPKey()})
	case k.value != nil:
		return append(parts, policy.KeyPart{Kind: k.kind, Name: k.name, Value: k.value(a.request)})
	}
	before := len(parts)
	for i := range k.keys {
		if k.firstOf {
			parts = parts[:before]
		}
		if parts = k.keys[i].appendParts(parts, a); k.firstOf && complete(parts[before:]) {
			break
		}
	}
	return parts
}

// spellings returns the key of a request, and the spelling that the first release gave it if that differs.
func (k *Key) spellings(a *requestAttributes) (key, former string) {
	if k.kind == policy.KeyFunc {
		return policy.PlainKey(k.value(a.request)), ""
	}
	var room [4]policy.KeyPart
	parts := k.appendParts(room[:0], a)
	for i := range parts {
		if normal := normalValue(&parts[i]); normal != parts[i].Value {
			if former == "" {
				former = policy.JoinKey(parts...)
			}
			parts[i].Value = normal
		}
	}
	return policy.JoinKey(parts...), former
}

// normalValue returns the value that p shares with equivalent requests.
func normalValue(p *policy.KeyPart) string {
	switch {
	case p.Kind == policy.KeyHeader && httpsyntax.IsCredentialHeader(p.Name):
		return httpsyntax.NormalCredentials(p.Value)
	case p.Kind == policy.KeyCookie:
		return httpsyntax.NormalEscapes(p.Value)
	case p.Kind == policy.KeyMethod && strings.EqualFold(p.Value, http.MethodHead):
		return http.MethodGet
	case p.Kind == policy.KeyMethod:
		return strings.ToUpper(p.Value)
	}
	return p.Value
}

// ByHeader tells requests apart by the header field of the given name, whose
// case makes no difference. A request that has it several times, with different
// values, lacks it: nobody knows by which of them the application goes.
// Equivalent values of Authorization, such as "Bearer k" and "bearer k", are one key.
func ByHeader(name string) Key {
	switch {
	case !httpsyntax.IsToken(name):
		return faulty("ByHeader needs the name of a header field, such as X-Api-Key")
	case strings.EqualFold(name, "Host"):
		return faulty("ByHeader does not see the Host field, which net/http takes out of the header; use ByHost")
	}
	canonical := http.CanonicalHeaderKey(name)
	return one(policy.KeyHeader, strings.ToLower(name), func(r *http.Request) string {
		return only(r.Header[canonical])
	})
}

// ByCookie tells requests apart by the cookie of the given name, whose case
// matters. A request that has it several times, with different values, lacks
// it.
func ByCookie(name string) Key {
	if !httpsyntax.IsToken(name) {
		return faulty("ByCookie needs the name of a cookie, such as session")
	}
	return one(policy.KeyCookie, name, func(r *http.Request) string {
		var values []string
		for _, line := range r.Header["Cookie"] {
			values = httpsyntax.AppendCookies(values, line, name)
		}
		return only(values)
	})
}

// only is what all of values are, without the space around it, or empty if they
// differ.
func only(values []string) string {
	if len(values) == 0 {
		return ""
	}
	first := trimSpace(values[0]) // HTTP/1 has done so, HTTP/2 may not have
	for _, other := range values[1:] {
		if trimSpace(other) != first {
			return ""
		}
	}
	return first
}

// cookieOf is the value of the first cookie of the given name, or empty.
func cookieOf(r *http.Request, name string) string {
	cookie, err := r.Cookie(name)
	if err != nil { // there is none
		return ""
	}
	return cookie.Value
}

// cookiesOf are the values of all cookies of the given name.
func cookiesOf(r *http.Request, name string) []string {
	var values []string
	for _, cookie := range r.CookiesNamed(name) {
		values = append(values, cookie.Value)
	}
	return values
}

// ByPathValue tells requests apart by a wildcard of the route's pattern
// ([http.Request.PathValue]). Only the router knows it, so the middleware
// must be inside: mux.Handle(pattern, middleware(handler)). Around the whole
// router every request lacks it.
func ByPathValue(name string) Key {
	if name == "" {
		return faulty("ByPathValue needs the name of a wildcard, such as tenant for /{tenant}/orders")
	}
	return one(policy.KeyPath, name, func(r *http.Request) string { return r.PathValue(name) })
}

// ByPattern tells requests apart by the pattern of their route
// ([http.Request.Pattern]), so that each route has a limit of its own, which
// all clients share; [Join] it with who they are. As for [ByPathValue], the
// middleware must be inside the router.
func ByPattern() Key {
	return one(policy.KeyPattern, "", func(r *http.Request) string { return r.Pattern })
}

// ByMethod tells requests apart by their method, made-up ones included. HEAD counts as GET.
func ByMethod() Key {
	return one(policy.KeyMethod, "", func(r *http.Request) string { return r.Method })
}

// ByHost tells requests apart by the host that they ask for, without the
// port, in lower case.
func ByHost() Key {
	return one(policy.KeyHost, "", func(r *http.Request) string {
		host := strings.ToLower(r.Host)
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		return strings.TrimSuffix(host, ".")
	})
}

// ByClientAddress tells requests apart by the address of the client, as a
// prefix. a says which proxies are trusted to name it; without any word on
// that there is no ClientAddress, because either everybody behind a proxy
// would share its limit or everybody could choose their own.
func ByClientAddress(a *ClientAddress) Key {
	if a == nil {
		return faulty("ByClientAddress needs the result of NewClientAddress; was its error looked at?")
	}
	return Key{kind: policy.KeyIP, value: a.Key, address: a}
}

// ByFunc tells requests apart by what f returns, such as the user that the
// application authenticated. Used alone, that is the key as it is: a counter
// of "user:42" is found and reset as such. The exceptions are values that
// begin as keys of the other kinds do (ip=, header:...) or are no keys
// ([policy.CheckKey]), which are marked as f's. In [Join] and [FirstOf] it is a part like others. f must be safe for
// concurrent use.
func ByFunc(f func(*http.Request) string) Key {
	if f == nil {
		return faulty("ByFunc needs a function")
	}
	return one(policy.KeyFunc, "", f)
}

// Join tells requests apart by all of keys together: each combination has a
// counter of its own. "a_b" with "c" is not "a" with "b_c".
func Join(keys ...Key) Key {
	if fault := faultOf("Join", keys); fault != "" {
		return faulty(fault)
	}
	return Key{keys: slices.Clone(keys)}
}

// FirstOf tells requests apart by the first of keys that they have: an API
// key, say, or else the client's address. A request has a [Join] if it has
// all of its parts. One that has none of keys counts as lacking the last.
func FirstOf(keys ...Key) Key {
	if fault := faultOf("FirstOf", keys); fault != "" {
		return faulty(fault)
	}
	return Key{keys: slices.Clone(keys), firstOf: true}
}

// one is the Key of a single part.
func one(kind policy.KeyKind, name string, value func(*http.Request) string) Key {
	return Key{kind: kind, name: name, value: value}
}

func complete(parts []policy.KeyPart) bool {
	for i := range parts {
		if parts[i].Value == "" {
			return false
		}
	}
	return true
}

func faulty(fault string) Key { return Key{fault: fault} }

// faultOf is the first fault among keys, which maker puts together.
func faultOf(maker string, keys []Key) string {
	if len(keys) == 0 {
		return maker + " needs at least one key"
	}
	for i := range keys {
		if fault := keys[i].check(); fault != "" {
			return fault
		}
	}
	return ""
}

// check returns what to change, or nothing.
func (k *Key) check() string {
	if k.fault == "" && k.value == nil && k.keys == nil {
		return "the key is the zero Key, which says nothing of requests; make one with ByHeader, ByClientAddress, ByFunc and their like"
	}
	return k.fault
}
