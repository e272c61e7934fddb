package request

import (
	"cmp"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// Attributes implements policy.Attributes for a request that reached a middleware.
type Attributes struct {
	Request   *http.Request
	Address   *ClientAddress                            // nil: the request has no address
	Router    Router                                    // nil: only Address finds the address
	Custom    func(r *http.Request, name string) string // nil: there are none
	JWT       *TokenSource                              // nil: tokens cannot be read
	Token     *Token                                    // nil: not verified yet
	BodyLimit int32                                     // 0: defaultBodyLimit
	Record    *policy.ChargeRecord                      // nil outside middleware

	addr  netip.Addr   // zero: not found yet
	ipKey KeyOfAddress // empty: not computed yet
	query url.Values   // nil: not parsed yet
	body  *requestBody // nil: not read yet

	ambiguousKeyHeader string
	lacksKey           bool
	hasRouterAddress   bool
}

// Router is the ResponseWriter of an adapter whose framework has its own setting for proxies.
type Router interface {
	// RouterAddress returns the client's address, or "" if the application has not used that setting.
	RouterAddress() string
}

var (
	_ policy.Attributes = (*Attributes)(nil)
	_ policy.Claims     = (*Attributes)(nil)
	_ policy.Body       = (*Attributes)(nil)

	_ httpsyntax.Routed       = (*Attributes)(nil)
	_ httpsyntax.BodyDoubts   = (*Attributes)(nil)
	_ httpsyntax.ClaimLists   = (*Attributes)(nil)
	_ httpsyntax.DefaultKeyed = (*Attributes)(nil)
)

// Method implements policy.Attributes.
func (a *Attributes) Method() string { return a.Request.Method }

// Host implements policy.Attributes.
func (a *Attributes) Host() string { return a.Request.Host }

// Path implements policy.Attributes.
func (a *Attributes) Path() string { return a.Request.URL.EscapedPath() }

// Header implements policy.Attributes.
func (a *Attributes) Header(name string) string { return firstValue(a.Request.Header, name) }

// Cookie implements policy.Attributes.
func (a *Attributes) Cookie(name string) string { return cookieOf(a.Request, name) }

// Charged returns what middleware has charged the request.
func (a *Attributes) Charged() *policy.ChargeRecord { return a.Record }

// AmbiguousKeyHeader implements httpsyntax.DefaultKeyed.
func (a *Attributes) AmbiguousKeyHeader() string { return a.ambiguousKeyHeader }

// LacksKey reports whether [Key.Spellings] has found no part of the middleware's key.
func (a *Attributes) LacksKey() bool { return a.lacksKey }

// Paths returns the path as it was sent, if a handler such as http.StripPrefix has shortened it.
func (a *Attributes) Paths() httpsyntax.Paths {
	routed := a.Request.URL.Path
	sent, _, _ := strings.Cut(a.Request.RequestURI, "?")
	if len(sent) <= len(routed) {
		return httpsyntax.Paths{}
	}
	_, sent, _ = SplitTarget(sent)
	prefix, shortened := strings.CutSuffix(httpsyntax.Unescape(sent), routed)
	if !shortened || prefix == "" {
		return httpsyntax.Paths{}
	}
	return httpsyntax.Paths{Others: []string{sent}}
}

// Addr implements policy.Attributes.
func (a *Attributes) Addr() netip.Addr {
	if a.Address == nil || a.addr.IsValid() {
		return a.addr
	}
	if a.Router != nil {
		a.addr, a.hasRouterAddress = ParseAddress(a.Router.RouterAddress())
	}
	if !a.hasRouterAddress {
		a.addr, _ = a.Address.Of(a.Request) // without one it is the zero Addr
	}
	return a.addr
}

// HasRouterAddress reports whether Addr has returned the address that the Router found.
func (a *Attributes) HasRouterAddress() bool { return a.hasRouterAddress }

// UsedAddress returns the client's address and its finder, if key or the policies have read it.
// Otherwise the finder is nil.
func (a *Attributes) UsedAddress(key *Key) (*ClientAddress, netip.Addr) {
	if own := key.ClientAddress(); own != nil && own != a.Address {
		addr, _ := own.Of(a.Request)
		return own, addr
	}
	if !a.addr.IsValid() && a.ipKey == "" {
		return nil, netip.Addr{}
	}
	return a.Address, a.addr
}

// IPKey implements policy.Attributes.
func (a *Attributes) IPKey() string {
	if a.Address == nil {
		return UnknownKey
	}
	return a.addressKey().Value()
}

// addressKey returns the key of the client's address. a.Address must not be nil.
func (a *Attributes) addressKey() KeyOfAddress {
	if a.ipKey == "" {
		a.ipKey = a.Address.Identify(a.Addr())
	}
	return a.ipKey
}

// RawQuery returns the query as it came, without the question mark.
func (a *Attributes) RawQuery() string { return a.Request.URL.RawQuery }

// Query implements policy.Attributes.
func (a *Attributes) Query(name string) string { return a.parameters().Get(name) }

// parameters returns the query, which it parses on first use.
func (a *Attributes) parameters() url.Values {
	if a.query == nil {
		a.query = a.Request.URL.Query()
	}
	return a.query
}

// Repeats implements policy.Attributes.
func (a *Attributes) Repeats(kind policy.KeyKind, name string) []string {
	if kind == policy.KeyQuery {
		return afterFirst(a.parameters()[name])
	}
	return repeatedValues(a.Request, kind, name)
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
func (a *Attributes) Claim(name string) (value string, verified bool, err error) {
	switch {
	case a.Token != nil:
	case a.JWT == nil:
		a.Token = &Token{err: errNoJWT}
	default:
		a.Token = a.JWT.Read(a, MaxKeyWait)
	}
	return a.Token.Claim(name)
}

// ClaimList implements httpsyntax.ClaimLists.
func (a *Attributes) ClaimList(name string) []string { return a.Token.List(name) }

// BodyField implements policy.Body.
func (a *Attributes) BodyField(name string) []string { return a.bodyField(name).Values }

// BodyDoubt implements httpsyntax.BodyDoubts.
func (a *Attributes) BodyDoubt(name string) httpsyntax.BodyDoubt { return a.bodyField(name).BodyDoubt }

// bodyField reads the body on first use.
func (a *Attributes) bodyField(name string) httpsyntax.BodyField {
	if a.body == nil {
		limit := cmp.Or(a.BodyLimit, defaultBodyLimit)
		a.body = peekBody(a.Request, int64(limit), sharedBodyBudget)
		// Once it is parsed, the request is either denied, or its body belongs to the handler.
		defer sharedBodyBudget.release(a.body.data)
	}
	return a.body.field(a.Request, name)
}

// Attr implements policy.Attributes.
func (a *Attributes) Attr(name string) string {
	if a.Custom == nil {
		return ""
	}
	return a.Custom(a.Request, name)
}

var errNoJWT = errors.New("a policy uses jwt:CLAIM, but the middleware cannot read tokens: pass it WithJWT")

// AfterReading runs after the policies have read a middleware's request. It closes an HTTP/1
// connection whose body was partly read, and returns a message if a policy needs WithJWT.
func (a *Attributes) AfterReading(w http.ResponseWriter) (misuse string) {
	if a.body != nil && a.body.partial && a.Request.ProtoMajor == 1 {
		// Once Body is replaced, net/http no longer notices that a handler has left
		// part of it unread, and could take that part for the next request.
		w.Header().Set("Connection", "close")
	}
	if a.Token != nil && a.JWT == nil {
		return errNoJWT.Error()
	}
	return ""
}

// SetBodyError makes the fields of the body unreadable. The client may see the text of err.
func (a *Attributes) SetBodyError(err error) { a.body = &requestBody{err: err} }

// BodyOverBudget reports whether the body was left unread for lack of memory.
func (a *Attributes) BodyOverBudget() bool {
	return a.body != nil && errors.Is(a.body.err, ErrBodyBudget)
}

// cookieOf returns the value of the first cookie with the given name, or "".
func cookieOf(r *http.Request, name string) string {
	cookie, err := r.Cookie(name)
	if err != nil { // there is none
		return ""
	}
	return cookie.Value
}

// cookiesOf returns the values of all cookies with the given name.
func cookiesOf(r *http.Request, name string) []string {
	var values []string
	for _, cookie := range r.CookiesNamed(name) {
		values = append(values, cookie.Value)
	}
	return values
}
