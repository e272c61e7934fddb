package lua

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// matcher matches a Lua pattern by backtracking, and charges for every attempt.
type matcher struct {
	m             *machine
	text, pattern string
	anchored      bool
	start, end    int // of the last match
	captures      []capture
}

// capture is a range of the text. Its end may instead be unfinished or positionOnly.
type capture struct{ start, end int }

const (
	unfinished   = -1
	positionOnly = -2
	maxCaptures  = 32
)

func (m *machine) newMatcher(text, pattern string) *matcher {
	m.spend(4 + len(pattern)/8)
	return &matcher{m: m, text: text, pattern: cString(pattern)}
}

// search finds the first match that starts at or after from.
func (p *matcher) search(from int) bool {
	for p.start = from; p.start <= len(p.text); p.start++ {
		p.captures = p.captures[:0]
		if found := p.match(p.start, p.pattern, 0); found || p.anchored {
			return found
		}
	}
	return false
}

// result returns a capture. Without captures, the whole match is the first.
func (p *matcher) result(i int) value {
	p.m.spend(3)
	if i >= len(p.captures) {
		if i > 0 {
			p.m.fail("invalid capture index")
		}
		return lua.LString(p.text[p.start:p.end])
	}
	switch c := p.captures[i]; c.end {
	case unfinished:
		return p.m.fail("unfinished capture")
	case positionOnly:
		return lua.LNumber(c.start + 1)
	default:
		return lua.LString(p.text[c.start:c.end])
	}
}

func (p *matcher) results() []value {
	list := make([]value, max(len(p.captures), 1))
	for i := range list {
		list[i] = p.result(i)
	}
	return list
}

// match reports whether the pattern matches at an offset of the text, and if so sets p.end.
func (p *matcher) match(at int, pattern string, depth int) bool {
	if depth > maxNesting {
		p.m.stop(errPattern)
	}
	for at >= 0 {
		p.m.spend(1)
		switch {
		case pattern == "" || pattern == "$":
			p.end = at
			return pattern == "" || at == len(p.text)
		case pattern[0] == '(':
			return p.openCapture(at, pattern[1:], depth+1)
		case pattern[0] == ')':
			return p.closeCapture(at, pattern[1:], depth+1)
		case strings.HasPrefix(pattern, "%b"):
			at, pattern = p.balanced(at, pattern[2:])
		case strings.HasPrefix(pattern, "%f"):
			at, pattern = p.frontier(at, pattern[2:])
		case len(pattern) > 1 && pattern[0] == '%' && isDigit(pattern[1]):
			at = p.backReference(at, int(pattern[1])-'1')
			pattern = pattern[2:]
		default:
			class, rest := p.cutClass(pattern)
			if rest != "" && strings.ContainsAny(rest[:1], "?*+-") {
				return p.repeat(at, class, rest[0], rest[1:], depth+1)
			}
			if !p.accepts(at, class) {
				return false
			}
			at++
			pattern = rest
		}
	}
	return false
}

func (p *matcher) repeat(at int, class string, quantifier byte, rest string, depth int) bool {
	if quantifier == '-' {
		for ; !p.match(at, rest, depth); at++ {
			if !p.accepts(at, class) {
				return false
			}
		}
		return true
	}
	end := at
	for (quantifier != '?' || end == at) && p.accepts(end, class) {
		end++
	}
	if quantifier == '+' {
		at++
	}
	for end >= at && !p.match(end, rest, depth) {
		end--
	}
	return end >= at
}

func (p *matcher) openCapture(at int, rest string, depth int) bool {
	count := len(p.captures)
	if count == maxCaptures {
		p.m.fail("too many captures")
	}
	if count == cap(p.captures) {
		p.m.allocate(count * slotBytes)
	}
	p.captures = append(p.captures, capture{at, unfinished})
	if after, ok := strings.CutPrefix(rest, ")"); ok {
		p.captures[count].end = positionOnly
		rest = after
	}
	if p.match(at, rest, depth) {
		return true
	}
	p.captures = p.captures[:count]
	return false
}

func (p *matcher) closeCapture(at int, rest string, depth int) bool {
	i := len(p.captures) - 1
	for i >= 0 && p.captures[i].end != unfinished {
		i--
	}
	if i < 0 {
		p.m.fail("invalid pattern capture")
	}
	p.captures[i].end = at
	if p.match(at, rest, depth) {
		return true
	}
	p.captures[i].end = unfinished
	return false
}

// balanced matches %b. Like frontier and backReference, it returns the next offset or -1.
func (p *matcher) balanced(at int, pattern string) (next int, rest string) {
	if len(pattern) < 2 {
		p.m.fail("unbalanced pattern")
	}
	if !strings.HasPrefix(p.text[at:], pattern[:1]) {
		return -1, ""
	}
	for i, open := at+1, 1; i < len(p.text); i++ {
		p.m.spend(1)
		switch p.text[i] {
		case pattern[1]:
			open--
			if open == 0 {
				return i + 1, pattern[2:]
			}
		case pattern[0]:
			open++
		}
	}
	return -1, ""
}

func (p *matcher) frontier(at int, pattern string) (next int, rest string) {
	if !strings.HasPrefix(pattern, "[") {
		p.m.fail("missing '[' after '%%f' in pattern")
	}
	set, rest := p.cutClass(pattern)
	if inSet(byteAt(p.text, at-1), set) || !inSet(byteAt(p.text, at), set) {
		return -1, ""
	}
	return at, rest
}

func (p *matcher) backReference(at, i int) int {
	if i < 0 || i >= len(p.captures) || p.captures[i].end == unfinished {
		p.m.fail("invalid capture index")
	}
	c := p.captures[i]
	p.m.spend(max(c.end-c.start, 0) / bytesPerStep)
	if c.end == positionOnly || !strings.HasPrefix(p.text[at:], p.text[c.start:c.end]) {
		return -1
	}
	return at + c.end - c.start
}

// cutClass splits off the part of a pattern that matches one byte.
func (p *matcher) cutClass(pattern string) (class, rest string) {
	size := 1
	switch pattern[0] {
	case '%':
		size++
		if size > len(pattern) {
			p.m.fail("malformed pattern (ends with '%%')")
		}
	case '[':
		if byteAt(pattern, size) == '^' {
			size++
		}
		for first := size; size == first || byteAt(pattern, size) != ']'; size++ {
			if size >= len(pattern) {
				p.m.fail("malformed pattern (missing ']')")
			}
			if pattern[size] == '%' {
				size++
			}
		}
		size++
		p.m.spend(size / 4)
	}
	return pattern[:size], pattern[size:]
}

func (p *matcher) accepts(at int, class string) bool {
	p.m.spend(1 + len(class)/8)
	if at >= len(p.text) {
		return false
	}
	switch class[0] {
	case '.':
		return true
	case '%':
		return inClass(p.text[at], class[1])
	case '[':
		return inSet(p.text[at], class)
	}
	return p.text[at] == class[0]
}

// inSet reports whether char is in a set such as [^a-z%d].
func inSet(char byte, set string) bool {
	set, negated := strings.CutPrefix(set[1:len(set)-1], "^")
	found := false
	for set != "" && !found {
		switch {
		case len(set) > 1 && set[0] == '%':
			found = inClass(char, set[1])
			set = set[2:]
		case len(set) > 2 && set[1] == '-':
			found = set[0] <= char && char <= set[2]
			set = set[3:]
		default:
			found = set[0] == char
			set = set[1:]
		}
	}
	return found != negated
}

// inClass reports whether char matches a percent sign followed by name.
func inClass(char, name byte) bool {
	lower := protocol.Lower(char)
	letter := 'a' <= lower && lower <= 'z'
	var found bool
	switch protocol.Lower(name) {
	case 'a':
		found = letter
	case 'c':
		found = char < ' ' || char == 0x7F
	case 'd':
		found = isDigit(char)
	case 'l':
		found = letter && char == lower
	case 'p':
		found = '!' <= char && char <= '~' && !letter && !isDigit(char)
	case 's':
		found = strings.IndexByte(whitespace, char) >= 0
	case 'u':
		found = char != lower
	case 'w':
		found = letter || isDigit(char)
	case 'x':
		found = isDigit(char) || (letter && lower <= 'f')
	case 'z':
		found = char == 0
	default:
		return char == name
	}
	return found == (name == protocol.Lower(name))
}

func isDigit(char byte) bool { return '0' <= char && char <= '9' }

// byteAt returns s[i], or 0 outside s.
func byteAt(s string, i int) byte {
	if i < 0 || i >= len(s) {
		return 0
	}
	return s[i]
}
