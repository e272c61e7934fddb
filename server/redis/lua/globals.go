package lua

import (
	"maps"
	"slices"

	lua "github.com/yuin/gopher-lua"
)

// The environment of every script. Nothing that can be reached from it changes after init.
var globals, stringMeta *table

func init() {
	stringTable := stringLibrary().table()
	stringMeta = library{"__index": stringTable}.table()
	redisTable := redisLibrary().table()
	all := baseLibrary()
	maps.Copy(all, library{
		"bit":    bitLibrary().table(),
		"cjson":  jsonLibrary().table(),
		"math":   mathLibrary().table(),
		"redis":  redisTable,
		"server": redisTable, // Valkey's name for it
		"string": stringTable,
		"struct": structLibrary().table(),
		"table":  tableLibrary().table(),
	})
	globals = all.table()
	globals.add(lua.LString("_G"), globals)
}

// library lists the members of a read-only table.
type library map[string]value

func (l library) table() *table {
	t := &table{readOnly: true}
	for _, name := range slices.Sorted(maps.Keys(l)) {
		t.add(lua.LString(name), l[name])
	}
	return t
}

// runGlobal looks up a global that is not among the shared ones.
func (m *machine) runGlobal(key value) value {
	switch name := describe(key); name {
	case "KEYS":
		return &m.keyTable
	case "ARGV":
		return &m.argTable
	case "cmsgpack", "coroutine", "os", "load", "loadstring", "collectgarbage", "gcinfo":
		return m.fail("Murmurate does not support '%s' in scripts", name)
	default:
		return m.fail("Script attempted to access nonexistent global variable '%s'", name)
	}
}
