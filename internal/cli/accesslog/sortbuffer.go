package accesslog

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"slices"
)

// instant is a time. Unlike nanoseconds in an int64, it holds any year that a log can name.
type instant struct {
	sec  int64
	nsec int32
}

// sortEntry locates one record of a buffer.
type sortEntry struct {
	sec    int64
	nsec   int32
	offset uint32 // in buffer.data
}

const entrySize = 16

// buffer holds encoded records in memory.
type buffer struct {
	entries []sortEntry
	data    []byte // each record after its length
}

func (b *buffer) add(at instant, record []byte) {
	b.entries = append(b.entries, sortEntry{at.sec, at.nsec, uint32(len(b.data))})
	b.data = append(binary.AppendUvarint(b.data, uint64(len(record))), record...)
}

func (b *buffer) size() int { return len(b.entries)*entrySize + len(b.data) }

// sort is stable, because offsets grow in the order of add.
func (b *buffer) sort() {
	slices.SortFunc(b.entries, func(x, y sortEntry) int {
		switch {
		case x.sec != y.sec:
			return cmp.Compare(x.sec, y.sec)
		case x.nsec != y.nsec:
			return int(x.nsec - y.nsec)
		}
		return cmp.Compare(x.offset, y.offset)
	})
}

func (b *buffer) record(e sortEntry) []byte {
	length, n := binary.Uvarint(b.data[e.offset:])
	return b.data[int(e.offset)+n:][:length]
}

// writeRun sorts the records, writes them as a run and empties b. In a run, each record
// follows three varints: the seconds since the one before, its nanoseconds and its length.
func (b *buffer) writeRun(w *bufio.Writer) (size int64, err error) {
	b.sort()
	var previous int64
	for _, e := range b.entries {
		record := b.record(e)
		out := binary.AppendUvarint(w.AvailableBuffer(), uint64(e.sec-previous))
		out = binary.AppendUvarint(out, uint64(e.nsec))
		out = append(binary.AppendUvarint(out, uint64(len(record))), record...)
		if _, err := w.Write(out); err != nil {
			return 0, err
		}
		previous = e.sec
		size += int64(len(out))
	}
	b.entries = b.entries[:0]
	b.data = b.data[:0]
	return size, w.Flush()
}
