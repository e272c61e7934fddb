package lua

import (
	"fmt"
	"math"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// The functions that a rewritten script calls in place of operators.
var (
	opIndex    = function(func(m *machine) value { return m.index(m.arg(1), m.arg(2)) })
	opSetIndex = builtin(setIndex)
	opCall     = builtin(callObject)
	opConcat   = function(concat)
	opLength   = function(length)
	opNegate   = function(negate)
	opNewTable = function(tableOf)
	opSetItems = function(setItems)
	opSetPairs = function(setPairs)
	opForValue = function(forValue)
	opClosure  = function(chargeClosure)
	opValues   = builtin(chargeValues)

	binaryOperators = map[string]value{
		"+": arithmetic("__add", func(_ *machine, a, b float64) float64 { return a + b }),
		"-": arithmetic("__sub", func(_ *machine, a, b float64) float64 { return a - b }),
		"*": arithmetic("__mul", func(_ *machine, a, b float64) float64 { return a * b }),
		"/": arithmetic("__div", func(_ *machine, a, b float64) float64 { return a / b }),
		// The conversion prevents a fused multiply-add, which rounds differently.
		"%":  arithmetic("__mod", func(_ *machine, a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }),
		"^":  arithmetic("__pow", (*machine).power),
		"==": function(func(m *machine) value { return lua.LBool(m.equal(m.arg(1), m.arg(2))) }),
		"~=": function(func(m *machine) value { return lua.LBool(!m.equal(m.arg(1), m.arg(2))) }),
		"<":  function(func(m *machine) value { return lua.LBool(m.less(m.arg(1), m.arg(2), false)) }),
		"<=": function(func(m *machine) value { return lua.LBool(m.less(m.arg(1), m.arg(2), true)) }),
		">":  function(func(m *machine) value { return lua.LBool(m.less(m.arg(2), m.arg(1), false)) }),
		">=": function(func(m *machine) value { return lua.LBool(m.less(m.arg(2), m.arg(1), true)) }),
	}
)

// maxMetaChain is how many __index or __newindex tables Lua follows.
const maxMetaChain = 100

func metatable(v value) *table {
	switch v := v.(type) {
	case *table:
		return v.meta
	case lua.LString:
		return stringMeta
	}
	return nil
}

// metamethod returns the handler of the first operand that has one, or Go's nil.
func metamethod(event string, operands ...value) value {
	for _, v := range operands {
		if meta := metatable(v); meta != nil {
			if handler := meta.field(event); handler != lua.LNil {
				return handler
			}
		}
	}
	return nil
}

func (m *machine) index(object, key value) value {
	for hops := range maxMetaChain {
		m.scan(key)
		t, isTable := object.(*table)
		if isTable {
			if v := t.get(key); v != lua.LNil {
				return v
			}
		}
		switch handler := metamethod("__index", object); {
		case t == globals:
			return m.runGlobal(key)
		case handler == nil && isTable:
			return lua.LNil
		case handler == nil:
			return m.failIndex(hops, object)
		case handler.Type() == lua.LTFunction:
			return m.call(handler, object, key)
		default:
			m.spend(3)
			object = handler
		}
	}
	return m.failOperation("loop in gettable")
}

func (m *machine) failIndex(hops int, object value) value {
	operand := 0
	if hops > 0 {
		operand = -1
	} else if m.site(1).isCall {
		operand = 1 // the receiver of a method
	}
	return m.failOperand("index", operand, object)
}

func setIndex(m *machine) int {
	object := m.arg(1)
	key := m.arg(2)
	v := m.arg(3)
	for hops := range maxMetaChain {
		m.scan(key)
		t, isTable := object.(*table)
		switch handler := metamethod("__newindex", object); {
		case isTable && (handler == nil || t.get(key) != lua.LNil):
			m.set(t, key, v)
			return 0
		case handler == nil:
			m.failIndex(hops, object)
		case handler.Type() == lua.LTFunction:
			m.call(handler, object, key, v)
			return 0
		default:
			m.spend(3)
			object = handler
		}
	}
	m.failOperation("loop in settable")
	return 0
}

// callObject calls a value that is not a function.
func callObject(m *machine) int {
	handler, ok := metamethod("__call", m.arg(1)).(*lua.LFunction)
	if !ok {
		m.failOperand("call", 0, m.arg(1))
	}
	m.state.Insert(handler, 1)
	return m.apply()
}

func arithmetic(event string, compute func(m *machine, a, b float64) float64) value {
	return function(func(m *machine) value {
		left := m.arg(1)
		right := m.arg(2)
		a, leftOK := m.toNumber(left)
		b, rightOK := m.toNumber(right)
		if leftOK && rightOK {
			return lua.LNumber(compute(m, a, b))
		}
		if handler := metamethod(event, left, right); handler != nil {
			return m.call(handler, left, right)
		}
		if leftOK {
			return m.failOperand("perform arithmetic on", 1, right)
		}
		return m.failOperand("perform arithmetic on", 0, left)
	})
}

func negate(m *machine) value {
	v := m.arg(1)
	if n, ok := m.toNumber(v); ok {
		return lua.LNumber(-n)
	}
	if handler := metamethod("__unm", v); handler != nil {
		return m.call(handler, v, v)
	}
	return m.failOperand("perform arithmetic on", 0, v)
}

func length(m *machine) value {
	switch v := m.arg(1).(type) {
	case lua.LString:
		return lua.LNumber(len(v))
	case *table:
		return lua.LNumber(v.length())
	default:
		return m.failOperand("get length of", 0, v)
	}
}

// concat joins its arguments from the right, copying each run of strings and numbers once.
func concat(m *machine) value {
	last := m.argCount()
	for last > 1 {
		parts := make([]string, 0, 8)
		size := 0
		for i := last; i > 0; i-- {
			s, ok := m.toText(m.arg(i))
			if !ok {
				break
			}
			parts = append(parts, s)
			size = min(size+len(s), maxMemory)
		}
		if len(parts) > 1 {
			m.allocate(size + len(parts))
			slices.Reverse(parts)
			last -= len(parts) - 1
			m.state.Replace(last, lua.LString(strings.Join(parts, "")))
			continue
		}
		last--
		left := m.arg(last)
		right := m.arg(last + 1)
		switch handler := metamethod("__concat", left, right); {
		case handler != nil:
			m.state.Replace(last, m.call(handler, left, right))
		case lua.LVCanConvToString(left):
			m.failOperand("concatenate", last, right)
		default:
			m.failOperand("concatenate", last-1, left)
		}
	}
	return m.arg(1)
}

// compareBy calls a comparison's metamethod, if both operands have the same one.
func (m *machine) compareBy(event string, a, b value) (result, ok bool) {
	handler := metamethod(event, a)
	m.scan(handler)
	if handler == nil || handler != metamethod(event, b) {
		return false, false
	}
	return lua.LVAsBool(m.call(handler, a, b)), true
}

func (m *machine) equal(a, b value) bool {
	m.scan(a)
	if same := a == b; same || a.Type() != lua.LTTable {
		return same
	}
	result, _ := m.compareBy("__eq", a, b)
	return result
}

func (m *machine) less(a, b value, orEqual bool) bool {
	if a.Type() != b.Type() {
		m.failOperation(fmt.Sprintf("attempt to compare %s with %s", a.Type(), b.Type()))
	}
	switch x := a.(type) {
	case lua.LNumber:
		return x < b.(lua.LNumber) || (orEqual && a == b)
	case lua.LString:
		m.scan(a)
		return x < b.(lua.LString) || (orEqual && a == b)
	}
	if orEqual {
		if result, ok := m.compareBy("__le", a, b); ok {
			return result
		}
		return !m.less(b, a, false)
	}
	result, ok := m.compareBy("__lt", a, b)
	if !ok {
		m.failOperation(fmt.Sprintf("attempt to compare two %s values", a.Type()))
	}
	return result
}

// tableOf begins a table constructor with its leading items.
func tableOf(m *machine) value {
	t := m.newTable(m.argCount())
	for i := range m.argCount() {
		t.array = append(t.array, m.arg(i+1))
	}
	return t
}

// setItems continues a constructor. It takes the table, the number of items so far, and more items.
func setItems(m *machine) value {
	t := m.tableArg()
	done := m.intArg(2)
	for i := range m.argCount() - 2 {
		if v := m.arg(i + 3); done+i < len(t.array) {
			t.array[done+i] = v
		} else {
			m.extend(t, v)
		}
	}
	return t
}

// setPairs continues a constructor. It takes the table, and keys that alternate with values.
func setPairs(m *machine) value {
	t := m.tableArg()
	for i := 2; i < m.argCount(); i += 2 {
		m.set(t, m.arg(i), m.arg(i+1))
	}
	return t
}

// forValue converts a bound or step of a numeric for loop. Its second argument says which.
func forValue(m *machine) value {
	n, ok := m.toNumber(m.arg(1))
	if !ok {
		m.fail("'for' %s must be a number", m.arg(2))
	}
	return lua.LNumber(n)
}

// chargeClosure charges for a new function, and returns it.
func chargeClosure(m *machine) value {
	captured := len(m.arg(1).(*lua.LFunction).Upvalues)
	m.upvalues = min(m.upvalues+captured, maxStackSlots)
	m.allocate((1 + captured) * objectBytes)
	m.spend(captured * m.instructionSteps())
	return m.arg(1)
}

// chargeValues charges for copying a list of values, and returns them.
func chargeValues(m *machine) int {
	m.spend(m.argCount())
	return m.argCount()
}
