package lua

import (
	"errors"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func baseLibrary() library {
	next := builtin(baseNext)
	nextItem := builtin(baseNextItem)
	return library{
		"_VERSION":     lua.LString("Lua 5.1"),
		"assert":       builtin(baseAssert),
		"error":        function(baseError),
		"getmetatable": function(baseGetMetatable),
		"ipairs":       builtin(func(m *machine) int { return m.push(nextItem, m.tableArg(), lua.LNumber(0)) }),
		"next":         next,
		"pairs":        builtin(func(m *machine) int { return m.push(next, m.tableArg(), lua.LNil) }),
		"pcall":        builtin(basePcall),
		"rawequal": function(func(m *machine) value {
			m.scan(m.arg(1))
			return lua.LBool(m.anyArg(1) == m.anyArg(2))
		}),
		"rawget": function(func(m *machine) value {
			m.scan(m.arg(2))
			return m.tableArg().get(m.anyArg(2))
		}),
		"rawset": function(func(m *machine) value {
			m.set(m.tableArg(), m.anyArg(2), m.anyArg(3))
			return m.arg(1)
		}),
		"select":       builtin(baseSelect),
		"setmetatable": function(baseSetMetatable),
		"tonumber":     function(baseToNumber),
		"tostring":     function(baseToString),
		"type":         function(func(m *machine) value { return lua.LString(m.anyArg(1).Type().String()) }),
		"unpack":       builtin(baseUnpack),
		"xpcall":       builtin(baseXpcall),
	}
}

func baseAssert(m *machine) int {
	if lua.LVIsFalse(m.anyArg(1)) {
		if m.arg(2) == lua.LNil {
			m.fail("assertion failed!")
		}
		m.fail("%s", m.textArg(2))
	}
	return chargeValues(m)
}

func baseError(m *machine) value {
	level := m.intArgOr(2, 1)
	if text, ok := m.toText(m.arg(1)); ok && level > 0 {
		m.failAt(m.site(level), text)
	}
	return m.throw(m.arg(1))
}

var runProtected = entryPoint((*machine).apply)

// try is apply in a protected call. It replaces the arguments with the results, if there are any.
func (m *machine) try() bool {
	if m.depth > maxPcallDepth {
		m.stop(errPcallDepth)
	}
	m.spend(10 * m.depth * m.depth) // a deep call is likely to need a new thread
	thread := m.thread()
	m.state.XMoveTo(thread, m.argCount())
	ok := m.protect(thread, runProtected)
	if m.stopped != "" {
		m.stop(m.stopped)
	}
	thread.XMoveTo(m.state, thread.GetTop())
	if !ok {
		m.spend(errorSteps)
	}
	return ok
}

func basePcall(m *machine) int {
	m.anyArg(1)
	if m.try() {
		m.state.Insert(lua.LTrue, 1)
		return m.argCount()
	}
	if t, ok := m.thrown.(*table); ok && lua.LVCanConvToString(t.field("err")) {
		return m.push(lua.LFalse, t.field("err"))
	}
	return m.push(lua.LFalse, m.thrown)
}

func baseXpcall(m *machine) int {
	handler := m.anyArg(2)
	m.state.SetTop(1)
	ok := m.try()
	if !ok {
		m.push(handler, m.thrown)
		if !m.try() {
			m.push(lua.LString("error in error handling"))
		}
		m.state.SetTop(1)
	}
	m.state.Insert(lua.LBool(ok), 1)
	return m.argCount()
}

func baseGetMetatable(m *machine) value {
	if substitute := metamethod("__metatable", m.anyArg(1)); substitute != nil {
		return substitute
	}
	if meta := metatable(m.arg(1)); meta != nil {
		return meta
	}
	return lua.LNil
}

func baseSetMetatable(m *machine) value {
	t := m.tableArg()
	meta, ok := m.arg(2).(*table)
	m.checkArg(ok || (m.argCount() > 1 && m.arg(2) == lua.LNil), 2, "nil or table expected")
	if metamethod("__metatable", t) != nil {
		m.fail("cannot change a protected metatable")
	}
	m.checkWritable(t)
	t.meta = meta
	return t
}

func baseNext(m *machine) int {
	t := m.tableArg()
	previous := m.arg(2)
	m.spend(4)
	m.scan(previous)
	position := arrayIndex(previous, len(t.array))
	if position < 0 && previous != lua.LNil {
		position = t.find(previous)
		if position < 0 {
			m.failOperation("invalid key to 'next'")
		}
		position += len(t.array)
	}
	for key, v := range m.pairs(t, position+1) {
		return m.push(key, v)
	}
	return m.push(lua.LNil)
}

func baseNextItem(m *machine) int {
	m.spend(4)
	i := m.intArg(2) + 1
	if v := m.tableArg().at(i); v != lua.LNil {
		return m.push(lua.LNumber(i), v)
	}
	return 0
}

func baseSelect(m *machine) int {
	count := chargeValues(m)
	if s, ok := m.arg(1).(lua.LString); ok && strings.HasPrefix(string(s), "#") {
		return m.push(lua.LNumber(count - 1))
	}
	i := min(m.intArg(1), count)
	if i < 0 {
		i += count
	}
	m.checkArg(i >= 1, 1, "index out of range")
	return count - i
}

func baseToNumber(m *machine) value {
	base := m.intArgOr(2, 10)
	if base == 10 {
		if n, ok := m.toNumber(m.anyArg(1)); ok {
			return lua.LNumber(n)
		}
		return lua.LNil
	}
	text := m.textArg(1)
	m.checkArg(2 <= base && base <= 36, 2, "base out of range")
	m.spend(numberSteps + len(text))
	digits, sign := cutSign(strings.Trim(cString(text), whitespace))
	if base == 16 && hasHexPrefix(digits) {
		digits = digits[2:]
	}
	n, err := strconv.ParseUint(digits, base, 64)
	if errors.Is(err, strconv.ErrSyntax) {
		return lua.LNil
	}
	if sign < 0 && err == nil {
		n = -n // wraps, as in C's strtoul
	}
	return lua.LNumber(n)
}

func baseToString(m *machine) value {
	v := m.anyArg(1)
	if handler := metamethod("__tostring", v); handler != nil {
		return m.call(handler, v)
	}
	m.spend(numberSteps)
	return lua.LString(describe(v))
}

func baseUnpack(m *machine) int {
	t := m.tableArg()
	first := m.intArgOr(2, 1)
	last := m.intArgOr(3, t.length())
	count := max(last-first+1, 0)
	if count > maxResults-m.argCount() {
		m.fail("too many results to unpack")
	}
	m.spend(count)
	for i := range count {
		m.push(t.at(first + i))
	}
	return count
}
