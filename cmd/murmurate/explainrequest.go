package main

import (
	"cmp"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server"
)

// exampleAddress is reserved for documentation (RFC 5737), so that no real rule names it.
const exampleAddress = "192.0.2.1"

// httpToken matches a method or a header name (RFC 9110, section 5.6.2).
var httpToken = regexp.MustCompile("^[-!#$%&'*+.^_`|~0-9A-Za-z]+$")

// absoluteURL captures the host and the path of a URL that has no query.
var absoluteURL = regexp.MustCompile(`(?s)^[A-Za-z][-+.0-9A-Za-z]*://(?:[^/]*@)?([^/]*)(.*)$`)

// requestFlags are the flags of explain that describe the request.
type requestFlags struct {
	headers, attrs []string
	ip, data       string
}

// parse returns the request that the command line describes. The URL is split but not
// parsed, because net/url would refuse or re-encode paths that servers accept.
func (f *requestFlags) parse(method, target string) (*typedRequest, error) {
	if !httpToken.MatchString(method) {
		return nil, usagef("METHOD must be an HTTP method such as GET, and comes before the URL")
	}
	target, _, _ = strings.Cut(target, "#")
	path, query, _ := strings.Cut(target, "?")
	r := &typedRequest{
		request: &http.Request{Method: method, URL: &url.URL{RawQuery: query}, Header: make(http.Header)},
		path:    path, attrs: make(map[string]string),
	}
	r.request.Body = io.NopCloser(strings.NewReader(f.data))
	r.request.ContentLength = int64(len(f.data))
	if parts := absoluteURL.FindStringSubmatch(path); parts != nil {
		r.request.Host = parts[1]
		r.path = cmp.Or(parts[2], "/")
	} else if !strings.HasPrefix(path, "/") && path != "*" {
		return nil, usagef("URL must be a path such as /login, or a full URL such as https://example.com/login")
	}
	for _, header := range f.headers {
		name, value, ok := strings.Cut(header, ":")
		if !ok || !httpToken.MatchString(name) || strings.ContainsAny(value, "\r\n") {
			return nil, usagef("--header must be 'Name: value' on one line, such as -H 'X-Api-Key: k1'")
		}
		value = strings.Trim(value, " \t")
		if strings.EqualFold(name, "Host") {
			r.request.Host = value
		} else {
			r.request.Header.Add(name, value)
		}
	}
	for _, attr := range f.attrs {
		name, value, ok := strings.Cut(attr, "=")
		if !ok || name == "" {
			return nil, usagef("--attr must be NAME=VALUE, such as --attr user=ana")
		}
		if _, twice := r.attrs[name]; twice {
			return nil, usagef("--attr %q is given twice: give each attribute once", name)
		}
		r.attrs[name] = value
	}
	peer, err := netip.ParseAddr(f.ip)
	if err != nil {
		return nil, usagef("--ip must be an IP address without a port, such as 203.0.113.9, got %q", f.ip)
	}
	r.request.RemoteAddr = netip.AddrPortFrom(peer, 0).String()
	return r, nil
}

// typedRequest is a request from the command line. It reads as a middleware's does,
// except that its path stays as typed.
type typedRequest struct {
	request *http.Request // without a path
	path    string
	attrs   map[string]string

	// configure sets these.
	policy.Attributes
	policy.Claims
	policy.Body
	httpsyntax.BodyDoubts
	httpsyntax.ClaimLists
}

// configure applies the settings that say how a node reads a request. It returns notes
// on what the user might not expect.
func (r *typedRequest) configure(cfg *config.Config) (notes []string, err error) {
	client, err := server.ClientAddress(&cfg.HTTP)
	if err != nil {
		return nil, err
	}
	tokens, note, err := offlineJWT(cfg)
	if err != nil {
		return nil, err
	}
	if note != "" {
		notes = append(notes, note)
	}
	r.Attributes, err = httpapi.AttributesOf(r.request, httpapi.WithClientAddress(client), httpapi.WithJWT(tokens),
		httpapi.WithAttributes(func(_ *http.Request, name string) string { return r.attrs[name] }))
	if err != nil {
		return nil, err
	}
	r.Claims, _ = r.Attributes.(policy.Claims)
	r.Body, _ = r.Attributes.(policy.Body)
	r.BodyDoubts, _ = r.Attributes.(httpsyntax.BodyDoubts)
	r.ClaimLists, _ = r.Attributes.(httpsyntax.ClaimLists)
	peer, _ := client.Of(&http.Request{RemoteAddr: r.request.RemoteAddr})
	if name := cfg.HTTP.ClientIPHeader; r.Addr() == peer && r.request.Header.Get(name) != "" {
		notes = append(notes, http.CanonicalHeaderKey(name)+" did not change the client's address: it counts only if --ip is in http.trusted_proxies")
	}
	return notes, nil
}

func (r *typedRequest) Path() string     { return r.path }
func (r *typedRequest) RawQuery() string { return r.request.URL.RawQuery }
