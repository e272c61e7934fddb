package boundedmap_test

import (
	"testing"

	"github.com/murmurate/murmurate/internal/base/boundedmap"
)

const size = 3

func TestZeroValueIsEmpty(t *testing.T) {
	var m boundedmap.Map[string, int]
	m.Delete("a")
	if value, isOld := m.GetWithAge("a"); value != 0 || isOld || m.Len() != 0 {
		t.Errorf("got %d, old: %v, and %d entries", value, isOld, m.Len())
	}
}

func TestKeepsTheLatestEntriesWithinItsBound(t *testing.T) {
	var m boundedmap.Map[int, int]
	for latest := 1; latest <= 5*size; latest++ {
		m.Put(latest, latest, size)
		if m.Len() > 2*size {
			t.Fatalf("%d entries after %d puts", m.Len(), latest)
		}
		for key := 1; key <= latest; key++ {
			kept := m.Get(key) == key
			further := latest - key
			if further <= size && !kept {
				t.Errorf("key %d is gone after %d further puts", key, further)
			}
			if further >= 2*size && kept {
				t.Errorf("key %d is still there after %d further puts", key, further)
			}
		}
	}
}

// withOldKey returns a map whose older generation has the key 0, with the value "old".
func withOldKey() *boundedmap.Map[int, string] {
	m := new(boundedmap.Map[int, string])
	for key := range size + 1 {
		m.Put(key, "old", size)
	}
	return m
}

func TestPutRenewsAnOldEntry(t *testing.T) {
	m := withOldKey()
	if value, isOld := m.GetWithAge(0); value != "old" || !isOld {
		t.Fatalf("before: got %q, old: %v", value, isOld)
	}
	m.Put(0, "", size) // even a zero value replaces the old one
	if value, isOld := m.GetWithAge(0); value != "" || isOld {
		t.Errorf("after: got %q, old: %v", value, isOld)
	}
}

func TestDeleteDoesNotUncoverAnOldValue(t *testing.T) {
	m := withOldKey()
	m.Put(0, "new", size)
	m.Delete(0)
	if value := m.Get(0); value != "" {
		t.Errorf("got %q", value)
	}
}

func TestGetDoesNotAllocate(t *testing.T) {
	var m boundedmap.Map[[32]byte, *int]
	m.Put([32]byte{1}, new(1), size)
	allocations := testing.AllocsPerRun(10, func() {
		m.Get([32]byte{1})
		m.Get([32]byte{2})
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
