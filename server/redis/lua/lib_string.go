package lua

import (
	"cmp"
	"math"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func stringLibrary() library {
	return library{
		"byte":    builtin(stringByte),
		"char":    function(stringChar),
		"find":    builtin(func(m *machine) int { return stringSearch(m, true) }),
		"format":  function(stringFormat),
		"gfind":   function(stringMatches),
		"gmatch":  function(stringMatches),
		"gsub":    builtin(stringReplace),
		"len":     function(func(m *machine) value { return lua.LNumber(len(m.textArg(1))) }),
		"lower":   transform(func(b []byte) { switchCase(b, 'A', 'Z') }),
		"match":   builtin(func(m *machine) int { return stringSearch(m, false) }),
		"rep":     function(stringRepeat),
		"reverse": transform(slices.Reverse[[]byte]),
		"sub": function(func(m *machine) value {
			return lua.LString(substring(m.textArg(1), m.intArg(2), m.intArgOr(3, -1)))
		}),
		"upper": transform(func(b []byte) { switchCase(b, 'a', 'z') }),
	}
}

// absolute converts a position in s that is negative if it counts from the end.
func absolute(s string, position int) int {
	if position < 0 {
		return max(len(s)+position+1, 0)
	}
	return position
}

func substring(s string, first, last int) string {
	first = max(absolute(s, first), 1)
	last = min(absolute(s, last), len(s))
	if first > last {
		return ""
	}
	return s[first-1 : last]
}

func transform(change func([]byte)) value {
	return function(func(m *machine) value {
		s := m.textArg(1)
		m.allocate(2 * len(s))
		b := []byte(s)
		change(b)
		return lua.LString(b)
	})
}

func switchCase(b []byte, from, to byte) {
	for i, char := range b {
		if from <= char && char <= to {
			b[i] ^= 'a' - 'A'
		}
	}
}

func stringByte(m *machine) int {
	s := m.textArg(1)
	first := m.intArgOr(2, 1)
	s = substring(s, first, m.intArgOr(3, first))
	if len(s) > maxResults-m.argCount() {
		m.fail("stack overflow (string slice too long)")
	}
	m.spend(len(s))
	for i := range len(s) {
		m.push(lua.LNumber(s[i]))
	}
	return len(s)
}

func stringChar(m *machine) value {
	m.allocate(m.argCount())
	b := make([]byte, m.argCount())
	for i := range b {
		code := int32(truncate(m.numberArg(i + 1)))
		m.checkArg(0 <= code && code <= math.MaxUint8, i+1, "invalid value")
		b[i] = byte(code)
	}
	return lua.LString(b)
}

func stringRepeat(m *machine) value {
	s := m.textArg(1)
	count := max(m.intArg(2), 0)
	m.allocate(int(min(int64(len(s))*int64(count), maxMemory+1)))
	return lua.LString(strings.Repeat(s, count))
}

// stringSearch is string.find or string.match.
func stringSearch(m *machine, find bool) int {
	s := m.textArg(1)
	pattern := m.textArg(2)
	from := min(max(absolute(s, m.intArgOr(3, 1))-1, 0), len(s))
	p := m.newMatcher(s, pattern)
	if find && (lua.LVAsBool(m.arg(4)) || !strings.ContainsAny(p.pattern, "^$*+?.([%-")) {
		if i := m.indexOf(s[from:], pattern); i >= 0 {
			return m.push(lua.LNumber(from+i+1), lua.LNumber(from+i+len(pattern)))
		}
		return m.push(lua.LNil)
	}
	p.pattern, p.anchored = strings.CutPrefix(p.pattern, "^")
	switch {
	case !p.search(from):
		return m.push(lua.LNil)
	case find:
		return m.push(lua.LNumber(p.start+1), lua.LNumber(p.end)) + m.push(p.results()[:len(p.captures)]...)
	}
	return m.push(p.results()...)
}

// indexOf is strings.Index with a charge for each comparison.
func (m *machine) indexOf(s, part string) int {
	if part == "" {
		return 0
	}
	for i := 0; ; i++ {
		skipped := strings.IndexByte(s[i:], part[0])
		if skipped < 0 {
			m.spend((len(s) - i) / bytesPerStep)
			return -1
		}
		m.spend(1 + (skipped+len(part))/bytesPerStep)
		i += skipped
		if strings.HasPrefix(s[i:], part) {
			return i
		}
	}
}

func stringMatches(m *machine) value {
	m.allocate(3 * objectBytes)
	p := m.newMatcher(m.textArg(1), m.textArg(2))
	from := 0
	return builtin(func(m *machine) int {
		if !p.search(from) {
			return 0
		}
		from = max(p.end, p.start+1)
		return m.push(p.results()...)
	})
}

func stringReplace(m *machine) int {
	p := m.newMatcher(m.textArg(1), m.textArg(2))
	with := m.arg(3)
	p.pattern, p.anchored = strings.CutPrefix(p.pattern, "^")
	limit := m.intArgOr(4, len(p.text)+1)
	if p.anchored {
		limit = min(limit, 1)
	}
	template, isText := m.toText(with)
	m.checkArg(isText || with.Type() == lua.LTTable || with.Type() == lua.LTFunction, 3, "string/function/table expected")
	var b strings.Builder
	count := 0
	copied := 0
	for from := 0; count < limit && p.search(from); count++ {
		m.write(&b, p.text[copied:p.start])
		if isText {
			p.expand(&b, template)
		} else {
			m.write(&b, p.replacement(with))
		}
		copied = p.end
		from = max(p.end, p.start+1)
	}
	m.write(&b, p.text[copied:])
	return m.push(lua.LString(b.String()), lua.LNumber(count))
}

// expand writes a template in which %0 is the match and %1 to %9 are its captures.
func (p *matcher) expand(b *strings.Builder, template string) {
	for {
		literal, rest, found := strings.Cut(template, "%")
		p.m.write(b, literal)
		if !found {
			return
		}
		rest = cmp.Or(rest, "\x00") // Lua reads the terminator of the C string
		switch {
		case rest[0] == '0':
			p.m.write(b, p.text[p.start:p.end])
		case isDigit(rest[0]):
			p.m.write(b, describe(p.result(int(rest[0]-'1'))))
		default:
			p.m.write(b, rest[:1])
		}
		template = rest[1:]
	}
}

// replacement asks a table or a function what replaces the match.
func (p *matcher) replacement(source value) string {
	var v value
	if source.Type() == lua.LTTable {
		v = p.m.index(source, p.result(0))
	} else {
		v = p.m.call(source, p.results()...)
	}
	if lua.LVIsFalse(v) {
		return p.text[p.start:p.end]
	}
	s, ok := p.m.toText(v)
	if !ok {
		p.m.fail("invalid replacement value (a %s)", v.Type())
	}
	return s
}
