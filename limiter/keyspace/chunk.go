package keyspace

import (
	"encoding/binary"
	"sort"
	"unsafe"
)

const (
	offsetBytes = 4
	scoreBytes  = 8
)

// chunk is a sequence of elements, encoded as the package comment describes. It holds all of a small
// collection, or a part of a large one. Its methods need only the first offset to be valid.
type chunk string

// word returns the offset that is stored at a byte position. Unlike offset, it does not bound it.
func (c chunk) word(at int) uint32 { return binary.LittleEndian.Uint32([]byte(c[at : at+offsetBytes])) }

// count returns the number of elements.
func (c chunk) count() int {
	if c == "" {
		return 0
	}
	return int(c.word(0) / offsetBytes)
}

// offset returns where element i of n begins. The result is at most len(c).
func (c chunk) offset(i, n int) int {
	if i == n {
		return len(c)
	}
	return int(min(c.word(i*offsetBytes), uint32(len(c))))
}

// element returns element i of n.
func (c chunk) element(i, n int) string {
	end := c.offset(i+1, n)
	return string(c[min(c.offset(i, n), end):end])
}

// sizeOf returns the bytes that a range of elements takes, with their offsets.
func (c chunk) sizeOf(from, to int) int {
	n := c.count()
	return (to-from)*offsetBytes + c.offset(to, n) - c.offset(from, n)
}

// hasValidCount reports whether the first offset lies within c, and implies one or more whole
// entries. width is the number of elements in an entry.
func (c chunk) hasValidCount(width int) bool {
	if len(c) < offsetBytes {
		return false
	}
	first := c.word(0)
	return first > 0 && first <= uint32(len(c)) && first%uint32(offsetBytes*width) == 0
}

// intact reports whether each element of a range begins where or after its predecessor does.
func (c chunk) intact(from, to int) bool {
	n := c.count()
	for i := from; i < to; i++ {
		if c.word(i*offsetBytes) > uint32(c.offset(i+1, n)) {
			return false
		}
	}
	return true
}

// find returns the position of a field or member, or -1.
func (c chunk) find(kind Kind, name string) int {
	n := c.count()
	width := kind.Width()
	prefix := kind.prefix()
	for i := 0; i < n; i += width {
		from := c.offset(i, n) + prefix
		to := c.offset(i+1, n)
		if to-from != len(name) {
			continue
		}
		// The members of a log are mostly timestamps, which differ at their ends.
		if name != "" && c[to-1] != name[len(name)-1] {
			continue
		}
		if string(c[from:to]) == name {
			return i
		}
	}
	return -1
}

// rank returns the number of elements that sort before a score and member.
func (c chunk) rank(score Score, member string) int {
	n := c.count()
	return sort.Search(n, func(i int) bool {
		// The score mostly decides, and that does not need the end of the element.
		rest := c[c.offset(i, n):]
		other, _ := cutScore(string(rest))
		if other != score {
			return other > score
		}
		return !sortsBefore(c.element(i, n), score, member)
	})
}

// edited returns c with the parts of the edits that fall within it, given that its first element
// has the position start. It reports false if it meets a damaged offset.
func (c chunk) edited(start int, edits []Edit) (chunk, bool) {
	// The first pass measures the result, so that it takes one allocation of the exact size.
	n := c.count()
	count := n
	size := len(c)
	previousEnd := n * offsetBytes
	for i := range edits {
		e := &edits[i]
		from, to := e.within(start, n)
		first := c.offset(from, n)
		last := c.offset(to, n)
		if first < previousEnd || last < first {
			return "", false
		}
		previousEnd = last

		count -= to - from
		size -= (to-from)*offsetBytes + last - first
		if e.insertsFrom(start) {
			count++
			size += e.size()
		}
	}

	// The second pass copies the elements between the edits, and inserts the new ones.
	w := newChunkWriter(count, size)
	next := 0
	for i := range edits {
		e := &edits[i]
		from, to := e.within(start, n)
		w.copy(c, next, from)
		if e.insertsFrom(start) {
			w.insert(e)
		}
		next = to
	}
	w.copy(c, next, n)
	return w.chunk(), true
}

// chunkWriter fills a buffer of the exact size with a chunk.
type chunkWriter struct {
	buf []byte
	// The next offset and the next element go to these places in buf.
	offsetAt, elementAt int
}

func newChunkWriter(count, size int) chunkWriter {
	return chunkWriter{buf: make([]byte, size), elementAt: count * offsetBytes}
}

// copy adds a range of the elements of c.
func (w *chunkWriter) copy(c chunk, from, to int) {
	if from == to {
		return
	}
	n := c.count()
	first := c.offset(from, n)
	last := c.offset(to, n)

	// All elements move by the same distance. If it is negative, the addition wraps around.
	shift := uint32(w.elementAt - first)
	old := c[from*offsetBytes : to*offsetBytes]
	offsets := w.buf[w.offsetAt:]
	for at := 0; at+offsetBytes <= len(old); at += offsetBytes {
		binary.LittleEndian.PutUint32(offsets[at:at+offsetBytes], old.word(at)+shift)
	}
	w.offsetAt += len(old)
	w.elementAt += copy(w.buf[w.elementAt:], c[first:last])
}

// insert adds the element of e.
func (w *chunkWriter) insert(e *Edit) {
	binary.LittleEndian.PutUint32(w.buf[w.offsetAt:], uint32(w.elementAt))
	w.offsetAt += offsetBytes
	if e.Scored {
		binary.BigEndian.PutUint64(w.buf[w.elementAt:], uint64(e.Score))
		w.elementAt += scoreBytes
	}
	w.elementAt += copy(w.buf[w.elementAt:], e.Text)
}

// chunk returns the result. w must not be used again.
func (w *chunkWriter) chunk() chunk { return viewChunk(w.buf) }

// viewChunk returns a chunk that shares the memory of b, which must not change while it is in use.
func viewChunk(b []byte) chunk {
	return chunk(unsafe.String(unsafe.SliceData(b), len(b))) //nolint:gosec // see above
}
