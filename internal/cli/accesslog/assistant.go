package accesslog

import (
	"io"
	"slices"
	"strings"
	"sync"
)

// minShared is the shortest block that is worth sharing with another goroutine.
const minShared = 32 << 10

// assistant parses the end of a block on another processor, while the reader parses its start.
//
// A line can depend on earlier ones, such as a CSV header or a date that shows the order of day
// and month. So the assistant stops at the first line that is not a request by itself, and its
// work is used only if the reader's parser has learned nothing meanwhile. The result is the same
// as without it.
type assistant struct {
	options Options
	names   *names // its own, because names are cached without a lock
	working sync.WaitGroup

	// block numbers the block that it was given the last length bytes of. likely is the
	// parser's then. length is 0 once the work has been collected.
	block, length, likely int

	// The results. rest is the text that it has not parsed, and likelyAfter the parser's there.
	records     []Record
	formats     []Format
	fields      []Field // holds the records' headers and attributes
	rest        string
	likelyAfter int
}

// start takes on a part of the current block, if that is a new one.
func (a *assistant) start(p *parser) {
	l := p.lines
	if a.block == l.blocks {
		return
	}
	a.working.Wait()
	a.block = l.blocks
	a.length = 0
	if len(l.block) < minShared || !p.stateless() {
		return
	}
	// The reader keeps less than half, because it also reads the file and passes on every record.
	from := len(l.block) / 3
	text := l.block[from+strings.IndexByte(l.block[from:], l.newline)+1:]
	a.length = len(text)
	a.likely = p.likely
	own := newParser(a.options, a.names, &lineReader{block: text, newline: l.newline, padded: l.padded, err: io.EOF})
	own.likely = p.likely
	a.working.Go(func() { a.parse(own) })
}

func (a *assistant) parse(p *parser) {
	a.records = a.records[:0]
	a.formats = a.formats[:0]
	a.fields = a.fields[:0]
	for {
		a.rest = p.lines.block
		a.likelyAfter = p.likely
		l, ok := p.lines.next()
		if !ok || l.err != nil || p.parse(l.text) != nil || !p.stateless() {
			return
		}
		r := p.record
		r.Headers = a.keep(r.Headers)
		r.Attrs = a.keep(r.Attrs)
		a.records = append(a.records, r)
		a.formats = append(a.formats, p.format)
	}
}

func (a *assistant) keep(fields []Field) []Field {
	a.fields = append(a.fields, fields...)
	return slices.Clip(a.fields[len(a.fields)-len(fields):])
}

// collect reports whether a.records are the requests of p's next lines, and then skips those lines.
func (a *assistant) collect(p *parser) bool {
	l := p.lines
	if a.length == 0 || a.length != len(l.block) || a.block != l.blocks || len(l.ahead) > 0 {
		return false
	}
	a.working.Wait()
	a.length = 0
	if !p.stateless() || p.likely != a.likely {
		return false
	}
	l.block = a.rest
	p.likely = a.likelyAfter
	return true
}

// stateless reports whether p has learned nothing that could change how it reads a later line.
func (p *parser) stateless() bool {
	return p.csv.columns == nil && p.w3c.columns == nil && p.times.inferred == "" && len(p.partial[0])+len(p.partial[1]) == 0 &&
		!p.heroku.hasRouter && !p.heroku.searched
}
