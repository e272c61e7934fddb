package fastserve

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"github.com/valyala/fasthttp"
	"golang.org/x/net/http/httpguts"
)

const (
	// maxHead and maxHeaders bound a head on the fast path, and so the memory that a
	// connection keeps.
	maxHead    = 16 << 10
	maxHeaders = 100
)

// parser is the memory for parsing one head.
type parser struct {
	source bytes.Reader
	reader *bufio.Reader // gives fasthttp a copy, which it may change
	header fasthttp.RequestHeader
	text   []byte // the method, the target, and each header's name and value
	ends   []int  // of those in text
}

var parsers = sync.Pool{New: func() any { return &parser{reader: bufio.NewReaderSize(nil, maxHead)} }}

// parse reports whether head is well-formed, with one header on each line and CRLF after each.
func (p *parser) parse(head []byte) bool {
	p.source.Reset(head)
	p.reader.Reset(&p.source)
	h := &p.header
	if len(head) > maxHead || h.Read(p.reader) != nil || p.reader.Buffered() > 0 {
		return false
	}
	p.text, p.ends = p.text[:0], p.ends[:0]
	p.add(h.Method())
	p.add(h.RequestURI())
	headers := 0
	for name, value := range h.AllInOrder() {
		p.add(name)
		p.add(value)
		headers++
	}
	lines := headers + 2
	return headers <= maxHeaders && bytes.Count(head, []byte{'\n'}) == lines && bytes.Count(head, []byte{'\r'}) == lines
}

func (p *parser) add(part []byte) {
	p.text = append(p.text, part...)
	p.ends = append(p.ends, len(p.text))
}

// request is the http.Request that a connection reuses.
type request struct {
	http.Request
	blank  *http.Request // the fields that all requests of the connection share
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
	p := parsers.Get().(*parser)
	defer parsers.Put(p)
	if !p.parse(head) {
		return false
	}
	r.Request = *r.blank
	switch string(p.header.Protocol()) {
	case "HTTP/1.1":
		r.Proto, r.ProtoMinor = "HTTP/1.1", 1
	case "HTTP/1.0":
		r.Proto, r.Close = "HTTP/1.0", true
	default:
		return false
	}
	text, ends := string(p.text), p.ends // the one copy, so that handlers may keep strings
	r.Method, r.RequestURI = text[:ends[0]], text[ends[0]:ends[1]]
	if r.Method == http.MethodConnect || !r.setURL() {
		return false
	}
	clear(r.Header)
	r.values = r.values[:0]
	for i := 2; i < len(ends); i += 2 {
		if !r.addHeader(text[ends[i-1]:ends[i]], text[ends[i]:ends[i+1]]) {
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
		case c == '/', c == '-', c == '.', c == '_', c == '~':
		default:
			return false
		}
	}
	return true
}

// addHeader reports whether the header is ordinary. fasthttp has checked the bytes of its value,
// and has refused a second Host or Content-Length.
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
		if earlier != nil || !r.Close && !is(value, "keep-alive") {
			return false
		}
	case "Transfer-Encoding", "Expect", "Upgrade":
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
	if r.body.Reset(b); len(b) > 0 {
		r.Body = &r.body
	}
}
