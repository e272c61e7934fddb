package httploop

import (
	"io"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http/httpguts"
)

const (
	// maxUnchunked is the longest body whose length net/http adds if the handler has not.
	maxUnchunked = 2048
	// maxPooled bounds the output that is kept for other responses. A batch of 1,000 checks fits.
	maxPooled = 512 << 10
)

// output is the memory for responses that have not been sent. Idle connections hold none.
type output struct {
	wire     []byte // finished responses, and then the head of the current one
	complete int    // the length of the finished responses
	body     []byte
	headers  []header // of the last response
}

type header struct {
	name   string
	values []string
}

var outputs = sync.Pool{New: func() any { return new(output) }}

// sort returns the headers in the order of their names, which are usually those of the last response.
func (o *output) sort(all http.Header) []header {
	same := len(all) == len(o.headers)
	for i := 0; same && i < len(o.headers); i++ {
		h := &o.headers[i]
		h.values, same = all[h.name]
	}
	if same {
		return o.headers
	}
	o.headers = o.headers[:0]
	for name, values := range all {
		o.headers = append(o.headers, header{name, values})
	}
	slices.SortFunc(o.headers, func(a, b header) int { return strings.Compare(a.name, b.name) })
	return o.headers
}

// response is the http.ResponseWriter that a connection reuses. It adds the headers that
// net/http adds, in the same order.
type response struct {
	out    *output
	header http.Header
	current

	finished time.Time // when the last response was
	date     []byte    // finished, as the value of Date
}

// current is the state of one response.
type current struct {
	http11, head bool // of the request
	close        bool
	flushed      bool
	status       int // 0 until WriteHeader
	length       int // as the handler declared it, or -1

	hasType, hasDate, hasConnection bool // the handler has decided on these headers
}

func (w *response) begin(r *http.Request) {
	if w.header == nil {
		w.header = make(http.Header)
	}
	clear(w.header)
	w.current = current{http11: r.ProtoMinor == 1, head: r.Method == http.MethodHead, close: r.Close, length: -1}
}

// Header implements http.ResponseWriter.
func (w *response) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter. It ignores a 1xx status.
func (w *response) WriteHeader(status int) {
	if w.status != 0 || status < http.StatusOK {
		return
	}
	w.status = status

	// A pooled output can be large, so a request takes none while it waits for its decision.
	if w.out == nil {
		w.out = outputs.Get().(*output)
	}
	w.out.body = w.out.body[:0]

	b := w.appendStatusLine(w.out.wire)
	for _, h := range w.out.sort(w.header) {
		if w.note(h) {
			for _, value := range h.values {
				b = appendHeader(b, h.name, value)
			}
		}
	}
	w.out.wire = b
}

func (w *response) appendStatusLine(b []byte) []byte {
	if w.http11 {
		b = append(b, "HTTP/1.1 "...)
	} else {
		b = append(b, "HTTP/1.0 "...)
	}
	b = append(strconv.AppendInt(b, int64(w.status), 10), ' ')
	if text := http.StatusText(w.status); text != "" {
		b = append(b, text...)
	} else {
		b = strconv.AppendInt(append(b, "status code "...), int64(w.status), 10)
	}
	return append(b, "\r\n"...)
}

// note records what a header of the handler means for the response, and reports whether to send it.
func (w *response) note(h header) bool {
	first := ""
	if len(h.values) > 0 {
		first = h.values[0]
	}
	switch h.name {
	case "Content-Length":
		n, err := strconv.Atoi(first)
		if err != nil || n < 0 || !w.bodyAllowed() {
			return false
		}
		w.length = n
	case "Content-Type":
		w.hasType = true
		return w.status != http.StatusNotModified
	case "Content-Encoding":
		w.hasType = w.hasType || first != ""
	case "Date":
		w.hasDate = true
	case "Connection":
		w.close = w.close || first == "close"
		w.hasConnection = first == "close" || !w.close
		return w.hasConnection
	case "Transfer-Encoding":
		return false
	}
	return httpguts.ValidHeaderFieldName(h.name)
}

// appendHeader replaces line breaks in value with spaces, so that it cannot add a header.
func appendHeader(b []byte, name, value string) []byte {
	if strings.IndexByte(value, '\n') >= 0 || strings.IndexByte(value, '\r') >= 0 {
		value = lineBreaks.Replace(value)
	}
	b = append(append(b, name...), ": "...)
	return append(append(b, textproto.TrimString(value)...), "\r\n"...)
}

var lineBreaks = strings.NewReplacer("\n", " ", "\r", " ")

func (w *response) bodyAllowed() bool {
	return w.status != http.StatusNoContent && w.status != http.StatusNotModified
}

// Write implements http.ResponseWriter.
func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	switch {
	case len(p) > 0 && !w.bodyAllowed():
		return 0, http.ErrBodyNotAllowed
	case w.length >= 0 && len(w.out.body)+len(p) > w.length:
		return 0, http.ErrContentLength
	}
	w.out.body = append(w.out.body, p...)
	return len(p), nil
}

// Flush implements http.Flusher, but the response is still sent when the handler returns.
func (w *response) Flush() {
	w.WriteHeader(http.StatusOK)
	w.flushed = true
	w.hasType = w.hasType || len(w.out.body) == 0 // net/http would have nothing to detect it from
}

// BuffersResponse implements budget.Buffered.
func (*response) BuffersResponse() {}

// EnableFullDuplex is for http.ResponseController. The body has been read already.
func (*response) EnableFullDuplex() error { return nil }

// finish completes the response, and reports whether the connection stays open.
func (w *response) finish(now time.Time, closing bool) bool {
	w.WriteHeader(http.StatusOK)
	b := w.out.wire
	body := w.out.body
	if now.Unix() != w.finished.Unix() {
		w.date = now.UTC().AppendFormat(w.date[:0], http.TimeFormat)
	}
	w.finished = now
	if !w.hasDate {
		b = append(append(append(b, "Date: "...), w.date...), "\r\n"...)
	}
	if w.length < 0 && w.bodyAllowed() && !w.flushed && len(body) <= maxUnchunked && (!w.head || len(body) > 0) {
		w.length = len(body)
		b = append(strconv.AppendInt(append(b, "Content-Length: "...), int64(w.length), 10), "\r\n"...)
	}
	if !w.hasType && len(body) > 0 {
		b = appendHeader(b, "Content-Type", http.DetectContentType(body))
	}
	sendsBody := w.bodyAllowed() && !w.head
	unknownLength := sendsBody && w.length < 0
	w.close = w.close || closing || (unknownLength && !w.http11)
	switch {
	case w.hasConnection:
	case w.close && w.http11:
		b = append(b, "Connection: close\r\n"...)
	case !w.close && !w.http11:
		b = append(b, "Connection: keep-alive\r\n"...)
	}
	switch {
	case unknownLength && w.http11:
		b = appendChunked(append(b, "Transfer-Encoding: chunked\r\n\r\n"...), body)
	case sendsBody:
		b = append(append(b, "\r\n"...), body...)
	default:
		b = append(b, "\r\n"...)
	}
	w.out.wire = b
	w.out.complete = len(b)
	truncated := sendsBody && len(body) < w.length
	return !w.close && !truncated
}

func appendChunked(b, body []byte) []byte {
	if len(body) > 0 {
		b = append(strconv.AppendInt(b, int64(len(body)), 16), "\r\n"...)
		b = append(append(b, body...), "\r\n"...)
	}
	return append(b, "0\r\n\r\n"...)
}

// unsent returns the length of the finished responses that have not been sent.
func (w *response) unsent() int {
	if w.out == nil {
		return 0
	}
	return w.out.complete
}

// sendTo writes the finished responses, of which there must be one.
func (w *response) sendTo(client io.Writer) error {
	out := w.out
	_, err := client.Write(out.wire[:out.complete])
	w.out = nil
	out.wire = out.wire[:0]
	out.complete = 0
	if cap(out.wire) <= maxPooled {
		outputs.Put(out)
	}
	return err
}
