package accesslog

import "strings"

// ParseOpen parses a log of one request. It returns the parser's own record, and a function that
// passes on one more header as if the line had continued.
func ParseOpen(log string) (r *Record, addHeader func(name string)) {
	lines := newLineReader(strings.NewReader(log))
	p := newParser(Options{}, newNames(nil, nil), lines)
	for l, ok := lines.next(); ok; l, ok = lines.next() {
		_ = p.parse(l.text) // a line that names the columns is no request
	}
	addHeader = func(name string) {
		header := &field{uses: []use{{role: roleHeader, name: name}}}
		p.set(header, "value")
	}
	return &p.record, addHeader
}
