package datatype

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"unsafe"

	"github.com/murmurate/murmurate/internal/keyspace"
	"github.com/murmurate/murmurate/internal/serve/resp/protocol"
)

// edit removes a span of a sequence, and can put one element in its place.
type edit struct {
	span
	inserts bool
	order   int32   // set by store, since a stable sort is slower
	score   float64 // only in a sorted set
	text    string
}

func remove(r span) edit              { return edit{span: r} }
func insert(at int, text string) edit { return edit{span: span{at, at}, inserts: true, text: text} }
func replace(at int, text string) edit {
	return edit{span: span{at, at + 1}, inserts: true, text: text}
}

// store sets v to s with the edits, which must not overlap. Their indexes are those of s.
// Insertions at the same index keep their order, except in a sorted set.
func (s sequence) store(v *keyspace.Value, edits ...edit) protocol.Failure {
	for i := range edits {
		edits[i].order = int32(i)
	}
	slices.SortFunc(edits, func(a, b edit) int {
		switch {
		case a.span != b.span:
			return cmp.Or(a.from-b.from, a.to-b.to)
		case s.kind != keyspace.SortedSet:
			return int(a.order - b.order)
		case a.score != b.score:
			return cmp.Compare(a.score, b.score)
		}
		return strings.Compare(a.text, b.text)
	})
	n, size, end, changed := s.n, len(s.data), s.offset(0), false
	for _, e := range edits {
		from, to := s.offset(e.from), s.offset(e.to)
		if from < end || to < from {
			return errDamaged
		}
		n, size, end = n-e.len(), size-e.len()*offsetBytes-(to-from), to
		if e.inserts {
			n, size = n+1, size+offsetBytes+s.prefix()+len(e.text)
			changed = changed || e.len() != 1 || e.text != s.data[from:to]
		} else {
			changed = changed || e.len() > 0
		}
	}
	switch {
	case !changed:
	case size > keyspace.MaxValueBytes:
		return errTooLarge
	case n == 0:
		*v = keyspace.Value{}
	default:
		v.Kind, v.Data = s.kind, s.encode(edits, n, size)
	}
	return ""
}

// encode returns s with the sorted edits. The result has n elements and size bytes.
func (s sequence) encode(edits []edit, n, size int) string {
	data := make([]byte, n*offsetBytes, size)
	offsets, next := data[:0], 0
	for _, e := range edits {
		offsets, data = s.appendSpan(offsets, data, span{next, e.from})
		if next = e.to; e.inserts {
			offsets = binary.LittleEndian.AppendUint32(offsets, uint32(len(data)))
			if s.kind == keyspace.SortedSet {
				data = appendScore(data, e.score)
			}
			data = append(data, e.text...)
		}
	}
	_, data = s.appendSpan(offsets, data, span{next, s.n})
	return unsafe.String(&data[0], len(data)) //nolint:gosec // nothing else refers to data
}

// appendSpan appends the elements of r to data, and their new positions to offsets.
func (s sequence) appendSpan(offsets, data []byte, r span) (_, _ []byte) {
	shift := uint32(len(data) - s.offset(r.from))
	for old := s.data[r.from*offsetBytes : r.to*offsetBytes]; len(old) >= offsetBytes; old = old[offsetBytes:] {
		offsets = binary.LittleEndian.AppendUint32(offsets, binary.LittleEndian.Uint32([]byte(old[:offsetBytes]))+shift)
	}
	return offsets, append(data, s.data[s.offset(r.from):s.offset(r.to)]...)
}
