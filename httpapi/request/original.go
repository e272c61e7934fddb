package request

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// Original implements policy.Attributes for the client's request that a gateway asks
// about. It is reconstructed from the headers of the gateway's request.
//
// The gateway must set the X-Forwarded and X-Original headers that it uses, and not pass them
// on from its client. If a header has several lines, the last counts, because a gateway that
// appends puts its own there.
type Original struct {
	Peer      netip.Addr // the gateway's own address
	ClientKey KeyOfAddress
	Gateway   *http.Request // has the client's headers and cookies
	JWT       *TokenSource
	KeyWait   time.Duration // how long JWT may wait for the token's key

	method, host, path string
	rawQuery           string
	addr               netip.Addr // the zero Addr: there is none
	token              *Token     // nil: not verified yet
	query              url.Values // nil: not parsed yet
}

var (
	_ policy.Attributes = (*Original)(nil)
	_ policy.Claims     = (*Original)(nil)
)

// Method implements policy.Attributes.
func (o *Original) Method() string { return o.method }

// Host implements policy.Attributes.
func (o *Original) Host() string { return o.host }

// Path implements policy.Attributes.
func (o *Original) Path() string { return o.path }

// Addr implements policy.Attributes.
func (o *Original) Addr() netip.Addr { return o.addr }

// IPKey implements policy.Attributes.
func (o *Original) IPKey() string { return o.ClientKey.Value() }

// Header implements policy.Attributes.
func (o *Original) Header(name string) string { return firstValue(o.Gateway.Header, name) }

// Cookie implements policy.Attributes.
func (o *Original) Cookie(name string) string { return cookieOf(o.Gateway, name) }

// Attr implements policy.Attributes.
func (o *Original) Attr(string) string { return "" } // gateways cannot send attributes

// RawQuery returns the client's query as it came, without the question mark.
func (o *Original) RawQuery() string { return o.rawQuery }

// Query implements policy.Attributes.
func (o *Original) Query(name string) string { return o.parameters().Get(name) }

// parameters returns the query, which it parses on first use.
func (o *Original) parameters() url.Values {
	if o.query == nil {
		o.query, _ = url.ParseQuery(o.rawQuery) // malformed pairs are dropped, as servers do
	}
	return o.query
}

// Repeats implements policy.Attributes.
func (o *Original) Repeats(kind policy.KeyKind, name string) []string {
	if kind == policy.KeyQuery {
		return afterFirst(o.parameters()[name])
	}
	return repeatedValues(o.Gateway, kind, name)
}

// Claim implements policy.Claims.
func (o *Original) Claim(name string) (value string, verified bool, err error) {
	if o.token == nil {
		o.token = o.JWT.Read(o, o.KeyWait)
	}
	return o.token.Claim(name)
}

// ClaimList implements httpsyntax.ClaimLists.
func (o *Original) ClaimList(name string) []string { return o.token.List(name) }

// BodyDoubt keeps a request that may have a body from getting the default prices.
func (o *Original) BodyDoubt(string) httpsyntax.BodyDoubt {
	switch o.method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return httpsyntax.BodyDoubt{}
	}
	return httpsyntax.BodyDoubt{Cause: "a gateway does not pass on the body; use middleware, or add another source to prices.by"}
}

// NewOriginal reconstructs the client's request from the gateway's request r. The gateway may
// have appended the client's path to gatewayPath.
func NewOriginal(r *http.Request, gatewayPath string, client *ClientAddress) *Original {
	o := &Original{Gateway: r, method: r.Method, host: r.Host}
	o.Peer, _ = ParseAddress(r.RemoteAddr)
	o.addr = client.BehindGateway(o.Peer, r)
	o.ClientKey = client.Identify(o.addr)
	if method := httpsyntax.LastHeaderValue(r.Header, "X-Forwarded-Method", "X-Original-Method"); method != "" {
		o.method = method
	}
	originalURL := httpsyntax.LastHeaderValue(r.Header, "X-Original-Url")
	if uri := httpsyntax.LastHeaderValue(r.Header, "X-Forwarded-Uri", "X-Original-Uri"); uri != "" {
		_, o.path, o.rawQuery = SplitTarget(uri)
	} else if originalURL != "" {
		_, o.path, o.rawQuery = SplitTarget(originalURL)
	} else if path := strings.TrimPrefix(r.URL.EscapedPath(), gatewayPath); path != "" {
		o.path = path
		o.rawQuery = r.URL.RawQuery
	}
	if list := httpsyntax.LastHeaderValue(r.Header, "X-Forwarded-Host"); list != "" {
		o.host = strings.TrimSpace(list[strings.LastIndexByte(list, ',')+1:]) // written by the nearest proxy
	} else if host, _, _ := SplitTarget(originalURL); host != "" {
		o.host = host
	}
	return o
}

// SplitTarget splits a request target in origin-form or absolute-form (RFC 9112, section 3.2),
// and drops any fragment. It does not use url.Parse, because a target which that refuses may
// still be served and must be limited.
func SplitTarget(target string) (host, path, query string) {
	if host, path, query, ok := httpsyntax.SplitURL(target); ok {
		return host, path, query
	}
	target, _, _ = strings.Cut(target, "#")
	path, query, _ = strings.Cut(target, "?")
	return "", path, query
}
