package httploop

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"math"
	"net/http"
	"net/textproto"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/budget"
)

// headSlack is more than net/http reads beyond MaxHeaderBytes before it refuses a head.
const headSlack = 8 << 10

var errHeadSize = errors.New("the head is too long")

// scanner finds the end of a request without consuming it. It runs net/http's own parser over
// the input, so it cannot disagree with the server that then reads the same bytes.
type scanner struct {
	in      *input
	parser  *bufio.Reader // reads from the scanner
	offset  int           // in the input, of the first byte that parser has not been given
	limit   int           // of offset while the head is read, and then 0
	request *http.Request // nil if the head is invalid
	counted bool          // scanBytes have been counted
	err     error         // io.EOF at the end of the request; any other if the end is unknown
}

// scanHead reads the head of the request that began to arrive at start.
func (c *conn) scanHead(start time.Time) *scanner {
	h := c.server.opts.HTTP
	c.flush()
	c.setReadDeadline(start.Add(h.ReadHeaderTimeout))
	s := &scanner{in: &c.in, limit: h.MaxHeaderBytes + headSlack}
	s.parser = bufio.NewReader(s)
	s.request, s.err = http.ReadRequest(s.parser)
	s.limit = 0
	switch {
	case errors.Is(s.err, io.EOF):
		s.err = io.ErrUnexpectedEOF
	case s.err == nil && s.request.Body == http.NoBody:
		s.err = io.EOF
	}
	return s
}

// Read gives the parser the bytes that it has not seen.
func (s *scanner) Read(p []byte) (int, error) {
	if s.limit > 0 && s.offset >= s.limit {
		return 0, errHeadSize
	}
	if len(s.in.bytes()) <= s.offset && !s.reserve() {
		return 0, budget.ErrFull
	}
	if err := s.in.fillTo(s.offset + 1); err != nil {
		return 0, err
	}
	n := copy(p, s.in.bytes()[s.offset:])
	if s.limit > 0 {
		if size := headBytes(p[:n]); s.offset == 0 && size <= scanBytes {
			s.in.memory.addParsed(size)
		} else if !s.take(size) {
			return 0, budget.ErrFull
		}
	}
	s.offset += n
	return n, nil
}

// take waits for n bytes of memory. If there are none, it ends the input and reports false.
func (s *scanner) take(n int) bool {
	whole := 0
	if s.request != nil {
		whole = int(min(s.request.ContentLength, math.MaxInt32))
	}
	ok := s.in.memory.takeParsed(n, whole)
	if !ok {
		s.in.err = budget.ErrFull
	}
	return ok
}

// reserve takes the memory for a request that will wait for its client, once.
func (s *scanner) reserve() bool {
	if s.counted {
		return true
	}
	s.counted = true
	return s.take(scanBytes)
}

// reserveLoan takes the memory for net/http to serve the request.
func (s *scanner) reserveLoan() {
	if r := s.request; r != nil && (r.ContentLength < 0 || r.ContentLength > int64(len(s.in.bytes())-len(s.scanned()))) {
		s.reserve()
	} else if !s.counted {
		s.counted = true
		s.in.memory.addParsed(scanBytes)
	}
}

// scanned returns the unconsumed bytes that are known to belong to the request.
func (s *scanner) scanned() []byte { return s.in.bytes()[:s.offset-s.parser.Buffered()] }

// checkFraming returns the refusal for a head with Transfer-Encoding in HTTP/1.0 or beside
// Content-Length (RFC 9112, section 6.1), and otherwise "". net/http drops one of the headers
// silently, but a proxy in front of it may have used that one.
func (s *scanner) checkFraming() (refusal string) {
	r := s.request
	if r == nil || (r.ProtoAtLeast(1, 1) && r.TransferEncoding == nil) {
		return ""
	}
	head := textproto.NewReader(bufio.NewReader(bytes.NewReader(s.scanned())))
	_, _ = head.ReadLine()
	switch header, _ := head.ReadMIMEHeader(); { // it has been parsed before
	case header["Transfer-Encoding"] == nil:
	case header["Content-Length"] != nil:
		return twoLengths
	case !r.ProtoAtLeast(1, 1):
		return oldChunked
	}
	return ""
}

// decodeBody returns a chunked body, unless it is invalid, is too long or has trailers.
func (s *scanner) decodeBody() (body []byte, ok bool) {
	for s.err == nil && len(s.scanned()) <= maxBody {
		before := cap(body)
		body = slices.Grow(body, bytes.MinRead)
		if cap(body) > max(before, budget.Small) && !s.take(cap(body)-before) {
			return nil, false
		}
		var n int
		n, s.err = s.request.Body.Read(body[len(body):][:bytes.MinRead])
		body = body[:len(body)+n]
	}
	return body, errors.Is(s.err, io.EOF) && len(body) <= maxBody && s.request.Trailer == nil
}

// next consumes the next bytes of the request into p. At the end of the request it returns 0 and
// no error. If the request is invalid, it passes on whatever the client sends.
func (s *scanner) next(p []byte) (int, error) {
	for s.err == nil && len(s.scanned()) == 0 {
		_, s.err = s.request.Body.Read(p)
	}
	if s.err == nil || errors.Is(s.err, io.EOF) {
		n := copy(p, s.scanned())
		s.in.discard(n)
		s.offset -= n
		return n, nil
	}
	if err := s.in.fillTo(1); err != nil {
		return 0, err
	}
	n := copy(p, s.in.bytes())
	s.in.discard(n)
	return n, nil
}

// done reports whether the request has been consumed exactly.
func (s *scanner) done() bool { return errors.Is(s.err, io.EOF) && len(s.scanned()) == 0 }
