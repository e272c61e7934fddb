package httpapi

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/web/clientaddr"
	"github.com/murmurate/murmurate/internal/web/httpsyntax"
	"github.com/murmurate/murmurate/internal/web/httptext"
	"github.com/murmurate/murmurate/internal/web/requestinfo"
	"github.com/murmurate/murmurate/policy"
)

// originalRequest implements policy.Attributes for the client's request that a gateway asks
// about. It is reconstructed from the headers of the gateway's request.
//
// The gateway must set the X-Forwarded and X-Original headers that it uses, and not pass them
// on from its client. If a header has several lines, the last counts, because a gateway that
// appends puts its own there.
type originalRequest struct {
	method, host, path string
	rawQuery           string
	addr               netip.Addr // the zero Addr: there is none
	peer               netip.Addr // the gateway's own address
	ipKey              clientaddr.Key
	gateway            *http.Request // has the client's headers and cookies
	jwt                *tokenSource
	keyWait            time.Duration // how long jwt may wait for the token's key
	token              *requestToken // nil: not verified yet
	query              url.Values    // nil: not parsed yet
}

var (
	_ policy.Attributes = (*originalRequest)(nil)
	_ policy.Claims     = (*originalRequest)(nil)
)

func (o *originalRequest) Method() string            { return o.method }
func (o *originalRequest) Host() string              { return o.host }
func (o *originalRequest) Path() string              { return o.path }
func (o *originalRequest) Addr() netip.Addr          { return o.addr }
func (o *originalRequest) IPKey() string             { return o.ipKey.Value() }
func (o *originalRequest) Header(name string) string { return firstValue(o.gateway.Header, name) }
func (o *originalRequest) Cookie(name string) string { return cookieOf(o.gateway, name) }
func (o *originalRequest) Attr(string) string        { return "" } // gateways cannot send attributes

// RawQuery returns the client's query as it came, without the question mark.
func (o *originalRequest) RawQuery() string { return o.rawQuery }

func (o *originalRequest) Query(name string) string { return o.parameters().Get(name) }

// parameters returns the query, which it parses on first use.
func (o *originalRequest) parameters() url.Values {
	if o.query == nil {
		o.query, _ = url.ParseQuery(o.rawQuery) // malformed pairs are dropped, as servers do
	}
	return o.query
}

func (o *originalRequest) Repeats(kind policy.KeyKind, name string) []string {
	if kind == policy.KeyQuery {
		return afterFirst(o.parameters()[name])
	}
	return repeatedValues(o.gateway, kind, name)
}

func (o *originalRequest) Claim(name string) (value string, verified bool, err error) {
	if o.token == nil {
		o.token = o.jwt.read(o, o.keyWait)
	}
	return o.token.claim(name)
}

func (o *originalRequest) ClaimList(name string) []string { return o.token.list(name) }

// BodyDoubt keeps a request that may have a body from getting the default prices.
func (o *originalRequest) BodyDoubt(string) requestinfo.Doubt {
	switch o.method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return requestinfo.Doubt{}
	}
	return requestinfo.Doubt{Cause: "a gateway does not pass on the body; use middleware, or add another source to prices.by"}
}

// newOriginalRequest reconstructs the client's request from the gateway's request r.
func newOriginalRequest(r *http.Request, client *clientaddr.Finder) *originalRequest {
	o := &originalRequest{gateway: r, method: r.Method, host: r.Host}
	o.peer, _ = clientaddr.Parse(r.RemoteAddr)
	o.addr = client.Behind(o.peer, r)
	o.ipKey = client.Identify(o.addr)
	if method := httptext.LastHeaderValue(r.Header, "X-Forwarded-Method", "X-Original-Method"); method != "" {
		o.method = method
	}
	originalURL := httptext.LastHeaderValue(r.Header, "X-Original-Url")
	if uri := httptext.LastHeaderValue(r.Header, "X-Forwarded-Uri", "X-Original-Uri"); uri != "" {
		_, o.path, o.rawQuery = splitTarget(uri)
	} else if originalURL != "" {
		_, o.path, o.rawQuery = splitTarget(originalURL)
	} else if path := strings.TrimPrefix(r.URL.EscapedPath(), gatewayPath); path != "" {
		o.path = path
		o.rawQuery = r.URL.RawQuery
	}
	if list := httptext.LastHeaderValue(r.Header, "X-Forwarded-Host"); list != "" {
		o.host = strings.TrimSpace(list[strings.LastIndexByte(list, ',')+1:]) // written by the nearest proxy
	} else if host, _, _ := splitTarget(originalURL); host != "" {
		o.host = host
	}
	return o
}

// splitTarget splits a request target in origin-form or absolute-form (RFC 9112, section 3.2),
// and drops any fragment. It does not use url.Parse, because a target which that refuses may
// still be served and must be limited.
func splitTarget(target string) (host, path, query string) {
	if host, path, query, ok := httpsyntax.SplitURL(target); ok {
		return host, path, query
	}
	target, _, _ = strings.Cut(target, "#")
	path, query, _ = strings.Cut(target, "?")
	return "", path, query
}
