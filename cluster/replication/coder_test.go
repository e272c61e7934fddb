package replication

import (
	"bytes"
	"encoding/binary"
	"testing"
)

func TestNestedRecordsFollowTheirLengths(t *testing.T) {
	t.Parallel()
	prefixed := func(b []byte) []byte { return append(binary.AppendUvarint(nil, uint64(len(b))), b...) }
	for _, around := range []int{3, 1 << 7, 1 << 14, 1 << 21} { // where a length takes another byte
		for size := max(around-10, 0); size <= around; size++ {
			content := bytes.Repeat([]byte("abcdefg"), size/7+1)[:size]
			field := content
			code := func(c *coder) {
				c.record(func(c *coder) { c.record(func(c *coder) { c.bytes(&field) }) })
			}
			got := encode([]byte{9}, code)
			want := append([]byte{9}, prefixed(prefixed(prefixed(content)))...)
			if !bytes.Equal(got, want) {
				t.Fatalf("%d bytes: the encoding begins with %x, want %x", size, got[:min(len(got), 16)], want[:min(len(want), 16)])
			}
			field = nil
			if !decode(got[1:], code) || !bytes.Equal(field, content) {
				t.Fatalf("%d bytes were not read back", size)
			}
		}
	}
}

func TestChangesAreCodedWithFewAllocations(t *testing.T) {
	it := &changesItem{Changes: make([]change, 700)}
	for i := range it.Changes {
		it.Changes[i] = change{Partition: i, Term: 3, State: make([]byte, 45)}
	}
	allocations := testing.AllocsPerRun(10, func() {
		for _, ok := range decodeItems(appendItem(nil, it)) {
			if !ok {
				t.Fatal("the item is malformed")
			}
		}
	})
	if allocations > 12 {
		t.Errorf("a full message takes %v allocations, want at most 12", allocations)
	}
}
