package lua

import (
	"cmp"
	"fmt"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// site describes an operation for error messages. The line numbers that the interpreter sees are
// indexes of sites. Index 0 is the zero site, which stands for code outside the script.
type site struct {
	line     int
	isCall   bool // the script calls operands[0] here
	operands []variable
}

// variable is where an operand came from, such as local 'x'. It is zero for a computed value.
type variable struct{ kind, name string }

func (s site) operand(i int) variable {
	if i < 0 || i >= len(s.operands) {
		return variable{}
	}
	return s.operands[i]
}

func (s site) prefix() string {
	if s.line == 0 {
		return ""
	}
	return fmt.Sprintf("user_script:%d: ", s.line)
}

// site returns what a function on the stack is doing. Level 1 is the caller of the running builtin.
func (m *machine) site(level int) site {
	frame, ok := m.state.GetStack(level)
	if !ok {
		return site{}
	}
	if _, err := m.state.GetInfo("l", frame, nil); err != nil || frame.CurrentLine < 0 {
		return site{}
	}
	return m.script.sites[frame.CurrentLine]
}

// errUnwind ends a protected call. It has a stack trace so that PCall does not build one.
var errUnwind = &lua.ApiError{Object: lua.LNil, StackTrace: "-"}

// unwind is called for every error, while the stack is intact. Only the interpreter's own errors
// arrive as strings.
func (m *machine) unwind(state *lua.LState) {
	at := m.site(0)
	if text, ok := state.Get(-1).(lua.LString); ok {
		switch _, reason, _ := strings.Cut(string(text), " "); reason {
		case "stack overflow":
			m.stopped = errCallDepth
		case "registry overflow":
			m.stopped = errStackSlots
		default:
			m.thrown = lua.LString(at.prefix() + reason)
		}
	}
	m.thrownLine = cmp.Or(at.line, m.site(1).line, m.site(2).line)
	panic(errUnwind)
}

// throw raises v as an error. Like the other functions that raise errors, it never returns.
func (m *machine) throw(v value) value {
	m.thrown = v
	m.state.Error(lua.LNil, 0)
	return nil
}

// stop ends the run with an error that the script cannot catch.
func (m *machine) stop(reason string) {
	m.stopped = reason
	m.throw(lua.LNil)
}

func (m *machine) failAt(at site, text string) value {
	m.allocate(len(text))
	return m.throw(lua.LString(at.prefix() + text))
}

// fail raises the error of a library function.
func (m *machine) fail(format string, args ...any) value {
	return m.failAt(m.site(1), fmt.Sprintf(format, args...))
}

// failOperation raises the error of an operator, which has no position inside a library function.
func (m *machine) failOperation(text string) value {
	if at := m.site(1); !at.isCall {
		m.failAt(at, text)
	}
	return m.failAt(site{}, text)
}

// failOperand reports that v, which is operand i or else -1, has the wrong type for an action.
func (m *machine) failOperand(action string, i int, v value) value {
	if from := m.site(1).operand(i); from.kind != "" {
		m.fail("attempt to %s %s '%s' (a %s value)", action, from.kind, from.name, v.Type())
	}
	return m.fail("attempt to %s a %s value", action, v.Type())
}

// errorText returns the reply for an error that the script did not catch.
func errorText(thrown value) string {
	t, ok := thrown.(*table)
	if !ok {
		return "ERR " + clipError(describe(thrown))
	}
	if text, ok := asText(t.field("err")); ok {
		return clipError(text)
	}
	return "ERR unknown error"
}

func clipError(s string) string { return cString(s[:min(len(s), maxErrorBytes)]) }

// cString returns what C code sees of s.
func cString(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}
