package httpapi

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/murmurate/murmurate/internal/web/charged"
	"github.com/murmurate/murmurate/internal/web/clientaddr"
	"github.com/murmurate/murmurate/internal/web/httpsyntax"
	"github.com/murmurate/murmurate/internal/web/requestinfo"
	"github.com/murmurate/murmurate/policy"
)

// requestAttributes implements policy.Attributes for a request that reached a middleware.
type requestAttributes struct {
	request *http.Request
	address *clientaddr.Finder                        // nil: the request has no address
	attr    func(r *http.Request, name string) string // nil: there are none
	readers requestReaders
	addr    netip.Addr     // zero: not found yet
	ipKey   clientaddr.Key // empty: not computed yet
	query   url.Values     // nil: not parsed yet
	token   *requestToken  // nil: not verified yet
	body    *requestBody   // nil: not read yet

	ambiguousKeyHeader string
	charged            *charged.Record // nil outside middleware
}

var (
	_ policy.Attributes = (*requestAttributes)(nil)
	_ policy.Claims     = (*requestAttributes)(nil)
	_ policy.Body       = (*requestAttributes)(nil)

	_ requestinfo.Routed       = (*requestAttributes)(nil)
	_ requestinfo.BodyDoubts   = (*requestAttributes)(nil)
	_ requestinfo.ClaimLists   = (*requestAttributes)(nil)
	_ requestinfo.DefaultKeyed = (*requestAttributes)(nil)
)

func (a *requestAttributes) Method() string            { return a.request.Method }
func (a *requestAttributes) Host() string              { return a.request.Host }
func (a *requestAttributes) Path() string              { return a.request.URL.EscapedPath() }
func (a *requestAttributes) Header(name string) string { return firstValue(a.request.Header, name) }
func (a *requestAttributes) Cookie(name string) string { return cookieOf(a.request, name) }

func (a *requestAttributes) Charged() *charged.Record   { return a.charged }
func (a *requestAttributes) AmbiguousKeyHeader() string { return a.ambiguousKeyHeader }

// Paths returns the path as it was sent, if a handler such as http.StripPrefix has shortened it.
func (a *requestAttributes) Paths() requestinfo.Paths {
	routed := a.request.URL.Path
	sent, _, _ := strings.Cut(a.request.RequestURI, "?")
	if len(sent) <= len(routed) {
		return requestinfo.Paths{}
	}
	_, sent, _ = splitTarget(sent)
	prefix, shortened := strings.CutSuffix(httpsyntax.Unescape(sent), routed)
	if !shortened || prefix == "" {
		return requestinfo.Paths{}
	}
	return requestinfo.Paths{Others: []string{sent}}
}

func (a *requestAttributes) Addr() netip.Addr {
	if a.address != nil && !a.addr.IsValid() {
		a.addr, _ = a.address.Of(a.request) // without one it is the zero Addr
	}
	return a.addr
}

func (a *requestAttributes) IPKey() string {
	if a.address == nil {
		return clientaddr.UnknownKey
	}
	return a.addressKey().Value()
}

// addressKey returns the key of the client's address. a.address must not be nil.
func (a *requestAttributes) addressKey() clientaddr.Key {
	if a.ipKey == "" {
		a.ipKey = a.address.Identify(a.Addr())
	}
	return a.ipKey
}

// PeerKey is IPKey, but uses the address of the connection's peer if the
// middleware has no ClientAddress.
func (a *requestAttributes) PeerKey() string {
	if a.address != nil {
		return a.IPKey()
	}
	peer, _ := clientaddr.Parse(a.request.RemoteAddr) // the zero Addr has the key "unknown"
	return clientaddr.DefaultPrefixes.Key(peer)
}

// RawQuery returns the query as it came, without the question mark.
func (a *requestAttributes) RawQuery() string { return a.request.URL.RawQuery }

func (a *requestAttributes) Query(name string) string { return a.parameters().Get(name) }

// parameters returns the query, which it parses on first use.
func (a *requestAttributes) parameters() url.Values {
	if a.query == nil {
		a.query = a.request.URL.Query()
	}
	return a.query
}

func (a *requestAttributes) Repeats(kind policy.KeyKind, name string) []string {
	if kind == policy.KeyQuery {
		return afterFirst(a.parameters()[name])
	}
	return repeatedValues(a.request, kind, name)
}

// firstValue is h.Get, but faster for a name that is canonical already, as those of policies are.
func firstValue(h http.Header, name string) string {
	if values := h[name]; len(values) > 0 {
		return values[0]
	}
	return h.Get(name)
}

// repeatedValues returns the values of a header or cookie of r after the first.
func repeatedValues(r *http.Request, kind policy.KeyKind, name string) []string {
	if kind == policy.KeyCookie {
		return afterFirst(cookiesOf(r, name))
	}
	return afterFirst(r.Header[name])
}

func afterFirst(values []string) []string { return values[min(1, len(values)):] }

// Claim verifies the request's token on first use. It fails if the middleware has no WithJWT.
func (a *requestAttributes) Claim(name string) (value string, verified bool, err error) {
	switch {
	case a.token != nil:
	case a.readers.jwt == nil:
		a.token = &requestToken{err: errNoJWT}
	default:
		a.token = a.readers.jwt.read(a, maxKeyWait)
	}
	return a.token.claim(name)
}

func (a *requestAttributes) ClaimList(name string) []string { return a.token.list(name) }

func (a *requestAttributes) BodyField(name string) []string { return a.bodyField(name).Values }

func (a *requestAttributes) BodyDoubt(name string) requestinfo.Doubt { return a.bodyField(name).Doubt }

// bodyField reads the body on first use.
func (a *requestAttributes) bodyField(name string) httpsyntax.BodyField {
	if a.body == nil {
		limit := cmp.Or(a.readers.bodyLimit, defaultBodyLimit)
		a.body = peekBody(a.request, int64(limit), sharedBodyBudget)
		// Once it is parsed, the request is either denied, or its body belongs to the handler.
		defer sharedBodyBudget.release(a.body.data)
	}
	return a.body.field(a.request, name)
}

func (a *requestAttributes) Attr(name string) string {
	if a.attr == nil {
		return ""
	}
	return a.attr(a.request, name)
}
