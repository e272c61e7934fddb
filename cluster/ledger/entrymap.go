package ledger

import (
	"maps"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// entryMap is like a map[Key]Value, but its elements have no pointers, so the garbage collector
// need not scan millions of them. The zero value is empty. A copy shares the original's content,
// and is valid only until that changes.
type entryMap struct {
	cells map[cellKey]cell
	// extras holds the Extra of all values. It is only appended to, so a Value stays valid.
	extras *strings.Builder
	// usage has the entries of kindUsage, and cells all others.
	usage packedList
}

// cell is a Value whose Extra is a part of entryMap.extras.
type cell struct {
	end, units int64
	single     singleStep
	from       uint32
	// lengthAndKind has the length of the Extra above the eight bits of the entry's kind.
	lengthAndKind uint32
}

func (s cell) length() uint32 { return s.lengthAndKind >> 8 }

func (s cell) kind() entryKind { return entryKind(s.lengthAndKind) }

// cellKey is a Key whose kind is mixed into its tag. As a field, the kind would take eight bytes.
type cellKey struct {
	subject limiter.Subject
	tag     uint64
}

// mixKind is its own inverse. It changes the whole tag, because some kinds have small numbers as tags.
func mixKind(tag uint64, kind entryKind) uint64 { return tag ^ uint64(kind)*0x9e3779b97f4a7c15 }

func cellKeyOf(key Key) cellKey { return cellKey{key.Subject, mixKind(key.Tag, kindOf(key))} }

func (k cellKey) keyOf(s cell) Key {
	kind := s.kind()
	return newKey(kind, k.subject, mixKind(k.tag, kind))
}

// sharedExtras is how far into extras a new Extra is looked for. The counters of a policy mostly have the same.
const sharedExtras = 128

func (m *entryMap) len() int { return len(m.cells) + len(m.usage.offsets) }

func (m *entryMap) get(key Key) Value {
	if kindOf(key) == kindUsage {
		return m.usage.get(key)
	}
	return m.valueOf(m.cells[cellKeyOf(key)])
}

func (m *entryMap) valueOf(s cell) Value {
	value := Value{End: s.end, Units: s.units, single: s.single}
	if s.length() > 0 {
		value.Extra = m.extras.String()[s.from : s.from+s.length()]
	}
	return value
}

// all yields the entries in random order. The caller may change the map meanwhile.
func (m *entryMap) all(yield func(Key, Value) bool) {
	for key, s := range m.cells {
		if !yield(key.keyOf(s), m.valueOf(s)) {
			return
		}
	}
	m.usage.all(yield)
}

// put sets an entry, or deletes it if value is zero. It returns the previous value.
func (m *entryMap) put(key Key, value Value) (old Value) {
	if kindOf(key) == kindUsage {
		old = m.usage.get(key)
		if old != value {
			m.usage.put(key, value)
		}
		return old
	}

	s := m.cells[cellKeyOf(key)]
	old = m.valueOf(s)
	if old == value {
		return old
	}
	if !value.Exists() {
		delete(m.cells, cellKeyOf(key))
		return old
	}

	if m.cells == nil {
		m.cells = make(map[cellKey]cell)
	}
	if old.Extra != value.Extra {
		if m.extras == nil || m.extras.Len()+len(value.Extra) > m.extras.Cap() {
			m.compact(len(value.Extra))
		}
		s.from = storeExtra(m.extras, value.Extra)
	}
	s.end = value.End
	s.units = value.Units
	s.single = value.single
	s.lengthAndKind = uint32(len(value.Extra))<<8 | uint32(kindOf(key))
	m.cells[cellKeyOf(key)] = s
	return old
}

// storeExtra returns where extras has extra, and appends that if it must.
func storeExtra(extras *strings.Builder, extra string) (from uint32) {
	shared := extras.String()[:min(extras.Len(), sharedExtras)]
	at := strings.Index(shared, extra)
	if at < 0 {
		at = extras.Len()
		extras.WriteString(extra)
	}
	return uint32(at)
}

// compact drops the extras that no cell uses, and makes room for n more bytes.
func (m *entryMap) compact(n int) {
	used := new(strings.Builder)
	for key, s := range m.cells {
		if s.length() > 0 {
			s.from = storeExtra(used, m.valueOf(s).Extra)
			m.cells[key] = s
		}
	}

	// The spare room grows with the work above, so the cost of each put stays constant.
	const sparePerEntry = 8
	m.extras = new(strings.Builder)
	m.extras.Grow(used.Len() + used.Len()/2 + sparePerEntry*len(m.cells) + 2*n)
	m.extras.WriteString(used.String())
}

// clone returns an independent copy, which takes no more memory than it needs.
func (m *entryMap) clone() entryMap {
	clone := entryMap{cells: maps.Collect(maps.All(m.cells)), extras: m.extras, usage: m.usage.clone()}
	clone.compact(0)
	return clone
}
