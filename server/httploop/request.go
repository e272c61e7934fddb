package httploop

import (
	"bytes"
	"context"
	"crypto/tls"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// request is the http.Request that a connection reuses.
type request struct {
	http.Request
	blank  *http.Request // the fields that all requests of the connection share
	head   parsedHead
	url    url.URL
	values []string // of the headers
	body   body
}

type body struct{ bytes.Reader }

func (*body) Close() error { return nil }

func (r *request) init(ctx context.Context, remoteAddr string, state *tls.ConnectionState) {
	blank := http.Request{ProtoMajor: 1, Header: make(http.Header), Body: http.NoBody, RemoteAddr: remoteAddr, TLS: state}
	r.blank = blank.WithContext(ctx)
}

// parse fills r from head as net/http would. It reports false unless the request is ordinary.
func (r *request) parse(head []byte) bool {
	h := &r.head
	if !h.parse(head) {
		return false
	}
	r.Request = *r.blank
	r.Method = h.method
	r.RequestURI = h.target
	r.Proto = h.protocol
	switch r.Proto {
	case "HTTP/1.1":
		r.ProtoMinor = 1
	case "HTTP/1.0":
		r.Close = true
	default:
		return false
	}
	if r.Method == http.MethodConnect || !r.setURL() {
		return false
	}
	clear(r.Header)
	r.values = r.values[:0]
	for i := 0; i < len(h.headers); i += 2 {
		if !r.addHeader(h.headers[i], h.headers[i+1]) {
			return false
		}
	}
	if r.TransferEncoding != nil {
		r.ContentLength = -1
		if r.Header["Content-Length"] != nil {
			return false
		}
	}
	return r.Header["Pragma"] == nil || r.Header["Cache-Control"] != nil // else net/http adds the second
}

// setURL reports whether the target is a valid path, with or without a query.
func (r *request) setURL() bool {
	path, query, hasQuery := strings.Cut(r.RequestURI, "?")
	if !strings.HasPrefix(path, "/") {
		return false
	}
	if isUnescaped(path) {
		r.url = url.URL{Path: path, RawQuery: query, ForceQuery: hasQuery && query == ""}
		r.URL = &r.url
		return true
	}
	var err error
	r.URL, err = url.ParseRequestURI(r.RequestURI)
	return err == nil
}

// isUnescaped reports whether path has only slashes and characters that are never escaped.
func isUnescaped(path string) bool {
	for _, c := range []byte(path) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case c == '/', c == '-', c == '.', c == '_', c == '~', c == '=':
		default:
			return false
		}
	}
	return true
}

// addHeader reports whether the header is ordinary. fasthttp has checked the bytes of its value,
// and has refused a second Host, Content-Length or Transfer-Encoding, and the last in HTTP/1.0.
func (r *request) addHeader(name, value string) bool {
	earlier := r.Header[name]
	switch name {
	case "Host":
		r.Host = value
		return httpguts.ValidHostHeader(value)
	case "Content-Length":
		n, err := strconv.ParseUint(value, 10, 31)
		if err != nil {
			return false
		}
		r.ContentLength = int64(n)
	case "Connection":
		r.Close = is(value, "close")
		if earlier != nil || (!r.Close && !is(value, "keep-alive")) {
			return false
		}
	case "Transfer-Encoding":
		r.TransferEncoding = []string{"chunked"}
		return is(value, "chunked")
	case "Expect", "Upgrade":
		return false
	}
	if earlier != nil {
		r.Header[name] = append(earlier, value)
		return true
	}
	r.values = append(r.values, value)
	n := len(r.values)
	r.Header[name] = r.values[n-1 : n : n]
	return httpguts.ValidHeaderFieldName(name)
}

// is reports whether value is the ASCII word in any case. The lengths rule out Unicode folding.
func is(value, word string) bool { return len(value) == len(word) && strings.EqualFold(value, word) }

func (r *request) setBody(b []byte) {
	r.body.Reset(b)
	if r.ContentLength != 0 {
		r.Body = &r.body
	}
}
