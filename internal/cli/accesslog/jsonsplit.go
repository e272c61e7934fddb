package accesslog

import (
	"strings"

	"golang.org/x/text/transform"
)

// jsonLookahead is how many bytes decide whether a line starts an array or an object.
const jsonLookahead = 128

// startsJSON reports whether s, which begins at the start of a line, is an array of objects or
// an object that continues on the next line. It gives s the benefit of the doubt if s ends first.
func startsJSON(s string, newline byte) bool {
	s = skipLead(s)
	if s == "" || (s[0] != '[' && s[0] != '{') {
		return false
	}
	next := skipJSONSpace(s, 1)
	if s[0] == '{' {
		return next == len(s) || (s[next] == '"' && strings.IndexByte(s[:next], newline) >= 0)
	}
	for next < len(s) && s[next] == '[' {
		next = skipJSONSpace(s, next+1)
	}
	if next < len(s) && s[next] == ']' { // an empty array, unless text follows
		rest := strings.TrimLeft(s[next:], "[], \t")
		return rest == "" || strings.IndexByte("\r\n{", rest[0]) >= 0
	}
	return next == len(s) || s[next] == '{'
}

// skipLead removes indentation, NUL padding and a BOM.
func skipLead(s string) string {
	for s != "" && (isBlank(s[0]) || s[0] == 0) {
		s = s[1:]
	}
	return skipBlanks(strings.TrimPrefix(s, bom))
}

// jsonSplitter rewrites JSON arrays and pretty-printed objects as one entry on each line, and
// passes other lines through. It holds no entry in memory, so an array can have any size.
//
// Blank lines take the place of those that it joins, so an entry keeps the number of its first
// line. Only entries that share a line add lines. encoding/json cannot be used, because it
// stops at the first damaged entry and at any line that is not JSON.
type jsonSplitter struct {
	transform.NopResetter
	newline byte
	state   splitState
	arrays  int  // open arrays around the entries
	blanks  int  // line endings read minus those written
	wrote   bool // there has been an entry or another line
	value   entryPosition
}

type splitState uint8

const (
	atLineStart splitState = iota
	inOtherLine
	betweenEntries
	inEntry
)

// entryPosition is the position within an entry.
type entryPosition struct {
	depth             int
	isArray           uint64 // a bit for each open container, the innermost lowest
	last              byte   // the latest byte outside strings, other than white space
	inString, escaped bool
	wrapped           bool // a line has ended since last
}

// Transform implements [transform.Transformer].
func (j *jsonSplitter) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	out := dst[:0]
	for read < len(src) {
		if len(out)+2 > len(dst) { // a step writes at most a byte and a line ending
			return len(out), read, transform.ErrShortDst
		}
		c := src[read]
		consumed := false
		switch j.state {
		case atLineStart:
			if !atEOF && len(src)-read < jsonLookahead {
				return len(out), read, transform.ErrShortSrc
			}
			j.startLine(string(src[read:min(len(src), read+jsonLookahead)]))
		case inOtherLine:
			out, consumed = j.copyLine(out, c)
		case betweenEntries:
			out, consumed = j.findEntry(out, c)
		case inEntry:
			out, consumed = j.copyEntry(out, c)
		}
		if consumed {
			read++
		}
	}
	for ; atEOF && j.wrote && j.blanks > 0; j.blanks-- {
		if len(out) == len(dst) {
			return len(out), read, transform.ErrShortDst
		}
		out = append(out, j.newline)
	}
	return len(out), read, nil
}

func (j *jsonSplitter) startLine(head string) {
	first := skipLead(head)
	if (j.arrays > 0 && (first == "" || strings.IndexByte("{],\r\n", first[0]) >= 0)) || startsJSON(head, j.newline) {
		j.state = betweenEntries
	} else {
		j.state = inOtherLine
	}
}

// The next three functions handle the byte c, and report whether they consumed it.

func (j *jsonSplitter) copyLine(out []byte, c byte) ([]byte, bool) {
	if j.blanks > 0 {
		j.blanks--
		return append(out, j.newline), false
	}
	j.wrote = true
	if c == j.newline {
		j.state = atLineStart
	}
	return append(out, c), true
}

func (j *jsonSplitter) findEntry(out []byte, c byte) ([]byte, bool) {
	switch {
	case c == j.newline:
		j.blanks++
		j.state = atLineStart
	case c == '[':
		j.arrays++
	case c == ']':
		j.arrays = max(j.arrays-1, 0)
	case c <= ' ' || c == ',' || strings.IndexByte(bom, c) >= 0:
	case j.blanks > 0:
		j.blanks--
		return append(out, j.newline), false
	default:
		j.state = inEntry
		j.value = entryPosition{}
		j.blanks = 0
		j.wrote = true
		return out, false
	}
	return out, true
}

func (j *jsonSplitter) copyEntry(out []byte, c byte) ([]byte, bool) {
	v := &j.value
	switch {
	case c == j.newline && (v.inString || v.depth == 0):
		return j.endEntry(out, betweenEntries), false
	case v.inString:
		v.inString = v.escaped || c != '"'
		v.escaped = !v.escaped && c == '\\'
		return append(out, c), true
	case c == j.newline:
		j.blanks++
		v.wrapped = true
		return out, true
	case c <= ' ' && (v.wrapped || c == '\r'):
		return out, true
	case c <= ' ':
		return append(out, c), true
	case v.wrapped && !v.continuesWith(c): // an entry that was cut short must not take the next line with it
		return j.endEntry(out, atLineStart), false
	case v.depth == 0 && (c == ',' || c == ']'): // the entry is not an object
		return j.endEntry(out, betweenEntries), false
	}
	out = append(out, c)
	v.last = c
	v.wrapped = false
	switch c {
	case '"':
		v.inString = true
	case '{':
		v.depth++
		v.isArray <<= 1
	case '[':
		v.depth++
		v.isArray = v.isArray<<1 | 1
	case '}', ']':
		v.depth--
		v.isArray >>= 1
		if v.depth <= 0 {
			out = j.endEntry(out, betweenEntries)
		}
	}
	return out, true
}

func (j *jsonSplitter) endEntry(out []byte, next splitState) []byte {
	j.state = next
	j.blanks--
	return append(out, j.newline)
}

// continuesWith reports whether JSON allows c as the next token.
func (v *entryPosition) continuesWith(c byte) bool {
	switch {
	case v.last == ':' || v.last == '[' || c == '}' || c == ']' || c == ',' || c == ':':
		return true
	case v.last == '{' || v.last == ',':
		return c == '"' || v.isArray&1 != 0
	}
	return false
}
