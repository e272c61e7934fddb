package httploop

import (
	"bufio"
	"bytes"
	"sync"

	"github.com/valyala/fasthttp"
)

const (
	// maxHead and maxHeaders bound a head on the fast path, and so the memory that a
	// connection keeps.
	maxHead    = 16 << 10
	maxHeaders = 100
)

// parsedHead is the last head that a connection has parsed. Its strings never change, so
// handlers may keep them.
type parsedHead struct {
	raw                      []byte
	method, target, protocol string
	headers                  []string // each name, in canonical form, and then its value
}

// parse reports whether head is well-formed, with one header on each line and CRLF after each.
// A client's checks mostly differ only in their bodies, so a repeated head is not parsed again.
func (h *parsedHead) parse(head []byte) bool {
	if bytes.Equal(head, h.raw) {
		return true
	}
	p := parsers.Get().(*parser)
	defer parsers.Put(p)
	if !p.parse(head) {
		return false
	}
	text := string(p.text) // one allocation for all strings
	ends := p.ends
	h.raw = append(h.raw[:0], head...)
	h.headers = h.headers[:0]
	h.method = text[:ends[0]]
	h.target = text[ends[0]:ends[1]]
	h.protocol = text[ends[1]:ends[2]]
	for i := 3; i < len(ends); i++ {
		h.headers = append(h.headers, text[ends[i-1]:ends[i]])
	}
	return true
}

// parser is the memory that fasthttp needs for one head.
type parser struct {
	source bytes.Reader
	reader *bufio.Reader // gives fasthttp a copy, which it may change
	header fasthttp.RequestHeader
	text   []byte // the method, target and protocol, and each header's name and value
	ends   []int  // of those in text
}

var parsers = sync.Pool{New: func() any { return &parser{reader: bufio.NewReaderSize(nil, maxHead)} }}

func (p *parser) parse(head []byte) bool {
	p.source.Reset(head)
	p.reader.Reset(&p.source)
	h := &p.header
	if len(head) > maxHead || h.Read(p.reader) != nil || p.reader.Buffered() > 0 {
		return false
	}
	p.text = p.text[:0]
	p.ends = p.ends[:0]
	p.add(h.Method())
	p.add(h.RequestURI())
	p.add(h.Protocol())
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
