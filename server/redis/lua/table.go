package lua

import (
	"fmt"
	"iter"
	"math"
	"slices"

	lua "github.com/yuin/gopher-lua"
)

// table is a Lua table. Unlike gopher-lua's, it can be read-only, it stores a sparse array
// sparsely, and the cost of each operation is known.
type table struct {
	array    []value       // the values of the keys 1 to len(array); some may be nil
	entries  []entry       // the other keys in insertion order; a deleted key stays, with a nil value
	index    map[value]int // positions in entries, once there are more than maxUnindexed
	meta     *table
	readOnly bool
}

type entry struct{ key, value value }

const maxUnindexed = 8

func (t *table) Type() lua.LValueType { return lua.LTTable }
func (t *table) String() string       { return fmt.Sprintf("table: %p", t) }

func (t *table) reset() {
	clear(t.array)
	*t = table{array: t.array[:0]}
}

// arrayIndex returns the index of key in an array of the given length, or -1.
func arrayIndex(key value, length int) int {
	if n, ok := key.(lua.LNumber); ok && n >= 1 && n <= lua.LNumber(length) && n == lua.LNumber(int(n)) {
		return int(n) - 1
	}
	return -1
}

// find returns the index of key in t.entries, or -1.
func (t *table) find(key value) int {
	if t.index == nil {
		return slices.IndexFunc(t.entries, func(e entry) bool { return e.key == key })
	}
	if i, ok := t.index[key]; ok {
		return i
	}
	return -1
}

func (t *table) get(key value) value {
	if i := arrayIndex(key, len(t.array)); i >= 0 {
		return t.array[i]
	}
	if i := t.find(key); i >= 0 {
		return t.entries[i].value
	}
	return lua.LNil
}

func (t *table) at(i int) value          { return t.get(lua.LNumber(i)) }
func (t *table) field(name string) value { return t.get(lua.LString(name)) }

// add appends an entry for a new key.
func (t *table) add(key, v value) {
	t.entries = append(t.entries, entry{key, v})
	if len(t.entries) <= maxUnindexed {
		return
	}
	if t.index == nil {
		t.index = map[value]int{}
	}
	for i := len(t.index); i < len(t.entries); i++ {
		t.index[t.entries[i].key] = i
	}
}

// length returns an index that has a value and is followed by nil, or 0.
func (t *table) length() int {
	low := 0
	high := len(t.array)
	if high == 0 || t.array[high-1] != lua.LNil {
		return high
	}
	for high-low > 1 {
		if middle := (low + high) / 2; t.array[middle-1] == lua.LNil {
			high = middle
		} else {
			low = middle
		}
	}
	return low
}

func (m *machine) newTable(capacity int) *table {
	m.allocate(objectBytes + capacity*slotBytes)
	return &table{array: make([]value, 0, capacity)}
}

// wrap returns the table {[key] = v}.
func (m *machine) wrap(key, v value) *table {
	t := m.newTable(0)
	m.set(t, key, v)
	return t
}

func (m *machine) checkWritable(t *table) {
	if t.readOnly {
		m.failOperation("Attempt to modify a readonly table")
	}
}

// set is rawset.
func (m *machine) set(t *table, key, v value) {
	m.checkWritable(t)
	m.spend(2)
	m.scan(key)
	switch i := arrayIndex(key, len(t.array)+1); {
	case i < 0:
		m.setEntry(t, key, v)
	case i < len(t.array):
		t.array[i] = v
	case v != lua.LNil:
		m.extend(t, v)
	}
}

func (m *machine) setEntry(t *table, key, v value) {
	if n, ok := key.(lua.LNumber); ok && math.IsNaN(float64(n)) {
		m.failOperation("table index is NaN")
	} else if key == lua.LNil {
		m.failOperation("table index is nil")
	}
	if i := t.find(key); i >= 0 {
		t.entries[i].value = v
	} else if v != lua.LNil {
		m.allocate(entryBytes)
		t.add(key, v)
	}
}

// extend appends v to the array, and moves there the entries whose keys follow it.
func (m *machine) extend(t *table, v value) {
	for {
		m.allocate(slotBytes)
		t.array = append(t.array, v)
		i := t.find(lua.LNumber(len(t.array) + 1))
		if i < 0 || t.entries[i].value == lua.LNil {
			return
		}
		v = t.entries[i].value
		t.entries[i].value = lua.LNil
	}
}

// pairs yields keys and values, after skipping some positions of the array and then the entries.
func (m *machine) pairs(t *table, skip int) iter.Seq2[value, value] {
	return func(yield func(key, v value) bool) {
		for i := skip; i < len(t.array)+len(t.entries); i++ {
			m.spend(1)
			e := entry{value: lua.LNil}
			if i >= len(t.array) {
				e = t.entries[i-len(t.array)]
			} else if t.array[i] != lua.LNil {
				e = entry{lua.LNumber(i + 1), t.array[i]}
			}
			if e.value != lua.LNil && !yield(e.key, e.value) {
				return
			}
		}
	}
}
