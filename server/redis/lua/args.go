package lua

import (
	"cmp"

	lua "github.com/yuin/gopher-lua"
)

func (m *machine) argCount() int { return m.state.GetTop() }

// arg returns an argument of the running builtin, counting from 1, or nil if it is absent.
func (m *machine) arg(i int) value { return m.state.Get(i) }

// checkArg raises an error about an argument unless ok.
func (m *machine) checkArg(ok bool, i int, problem string) {
	if ok {
		return
	}
	callee := m.site(1).operand(0)
	if callee.kind == "method" {
		i--
		if i == 0 {
			m.fail("calling '%s' on bad self (%s)", callee.name, problem)
		}
	}
	m.fail("bad argument #%d to '%s' (%s)", i, cmp.Or(callee.name, "?"), problem)
}

func (m *machine) checkType(ok bool, i int, want string) {
	if ok {
		return
	}
	got := "no value"
	if i <= m.argCount() {
		got = m.arg(i).Type().String()
	}
	m.checkArg(false, i, want+" expected, got "+got)
}

func (m *machine) anyArg(i int) value {
	m.checkArg(i <= m.argCount(), i, "value expected")
	return m.arg(i)
}

// tableArg returns the first argument, which must be a table.
func (m *machine) tableArg() *table {
	t, ok := m.arg(1).(*table)
	m.checkType(ok, 1, "table")
	return t
}

func (m *machine) functionArg(i int) value {
	m.checkType(m.arg(i).Type() == lua.LTFunction, i, "function")
	return m.arg(i)
}

func (m *machine) textArg(i int) string {
	s, ok := m.toText(m.arg(i))
	m.checkType(ok, i, "string")
	return s
}

func (m *machine) numberArg(i int) float64 {
	n, ok := m.toNumber(m.arg(i))
	m.checkType(ok, i, "number")
	return n
}

// intArg returns a position or count, clamped so that the sum of two fits in 32 bits.
func (m *machine) intArg(i int) int {
	const limit = 1<<30 - 1
	return int(min(max(truncate(m.numberArg(i)), -limit), limit))
}

func (m *machine) intArgOr(i, absent int) int {
	if m.arg(i) == lua.LNil {
		return absent
	}
	return m.intArg(i)
}
