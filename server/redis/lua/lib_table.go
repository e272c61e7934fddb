package lua

import (
	"sort"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func tableLibrary() library {
	return library{
		"concat":   function(tableConcat),
		"foreach":  builtin(tableForEach),
		"foreachi": builtin(tableForEachItem),
		"getn":     function(func(m *machine) value { return lua.LNumber(m.tableArg().length()) }),
		"insert":   builtin(tableInsert),
		"maxn":     function(tableMaxN),
		"remove":   builtin(tableRemove),
		"sort":     builtin(tableSort),
	}
}

func tableConcat(m *machine) value {
	separator := ""
	if m.arg(2) != lua.LNil {
		separator = m.textArg(2)
	}
	t := m.tableArg()
	var b strings.Builder
	for i, last := m.intArgOr(3, 1), m.intArgOr(4, t.length()); i <= last; i++ {
		s, ok := m.toText(t.at(i))
		if !ok {
			m.fail("invalid value (%s) at index %d in table for 'concat'", t.at(i).Type(), i)
		}
		m.write(&b, s)
		if i < last {
			m.write(&b, separator)
		}
	}
	return lua.LString(b.String())
}

func tableForEach(m *machine) int {
	t := m.tableArg()
	visit := m.functionArg(2)
	for key, v := range m.pairs(t, 0) {
		if result := m.call(visit, key, v); result != lua.LNil {
			return m.push(result)
		}
	}
	return 0
}

func tableForEachItem(m *machine) int {
	t := m.tableArg()
	visit := m.functionArg(2)
	for i := range t.length() {
		if result := m.call(visit, lua.LNumber(i+1), t.at(i+1)); result != lua.LNil {
			return m.push(result)
		}
	}
	return 0
}

func tableInsert(m *machine) int {
	t := m.tableArg()
	end := t.length() + 1
	position := end
	if m.argCount() == 3 {
		position = m.intArg(2)
	} else if m.argCount() != 2 {
		m.fail("wrong number of arguments to 'insert'")
	}
	for i := end; i > position; i-- {
		m.set(t, lua.LNumber(i), t.at(i-1))
	}
	m.set(t, lua.LNumber(position), m.arg(m.argCount()))
	return 0
}

func tableMaxN(m *machine) value {
	var highest lua.LNumber
	for key := range m.pairs(m.tableArg(), 0) {
		if n, ok := key.(lua.LNumber); ok {
			highest = max(highest, n)
		}
	}
	return highest
}

func tableRemove(m *machine) int {
	t := m.tableArg()
	end := t.length()
	position := m.intArgOr(2, end)
	if position < 1 || position > end {
		return 0
	}
	m.checkWritable(t)
	m.spend((end - position) / 8)
	removed := t.array[position-1]
	copy(t.array[position-1:], t.array[position:end])
	t.array[end-1] = lua.LNil
	return m.push(removed)
}

func tableSort(m *machine) int {
	t := m.tableArg()
	items := t.array[:t.length()] // empty in every read-only table
	less := func(i, j int) bool {
		m.spend(2)
		return m.less(items[i], items[j], false)
	}
	if m.arg(2) != lua.LNil {
		order := m.functionArg(2)
		less = func(i, j int) bool { return lua.LVAsBool(m.call(order, items[i], items[j])) }
	}
	sort.Slice(items, less)
	return 0
}
