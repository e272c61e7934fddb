package boundedmap

// Map is a map with two generations of entries. The zero value is empty.
//
// It has no lock. As with a built-in map, reads may run concurrently, but not with Put or Delete.
type Map[K comparable, V any] struct {
	// If both have a key, the value in newer counts.
	newer, older map[K]V
}

// Get returns the value of key, or the zero value if there is none.
func (m *Map[K, V]) Get(key K) V {
	value, _ := m.GetWithAge(key)
	return value
}

// GetWithAge is like Get, and also reports whether the entry is in the older generation, which is
// the next to be dropped. A caller that wants to keep such an entry puts it again.
func (m *Map[K, V]) GetWithAge(key K) (value V, isOld bool) {
	if value, found := m.newer[key]; found {
		return value, false
	}
	value, isOld = m.older[key]
	return value, isOld
}

// Put sets the value of key. generationSize must be positive, and the same in every call. An entry
// stays for at least that many further calls of Put, and m holds at most twice that many entries.
func (m *Map[K, V]) Put(key K, value V, generationSize int) {
	if m.newer == nil || len(m.newer) >= generationSize {
		m.older = m.newer
		m.newer = make(map[K]V)
	}
	m.newer[key] = value
}

// Delete removes key, if m has it.
func (m *Map[K, V]) Delete(key K) {
	delete(m.newer, key)
	delete(m.older, key)
}

// Len returns the number of stored entries. A key that is in both generations counts twice.
func (m *Map[K, V]) Len() int { return len(m.newer) + len(m.older) }
