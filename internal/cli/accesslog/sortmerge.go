package accesslog

import (
	"bufio"
	"container/heap"
	"encoding/binary"
	"io"
	"slices"
)

// The read buffers of a merge share mergeMemory, unless that leaves each less than minReadBuffer.
const (
	mergeMemory   = 4 << 20
	minReadBuffer = 4 << 10
)

// run is a sorted part of the temporary file.
type run struct {
	offset, size int64
	records      int
}

// cursor is a position in a run.
type cursor struct {
	at     instant
	index  int // of the run, which orders equal times
	record []byte
	left   int // records after this one
	reader *bufio.Reader
}

func (c *cursor) advance() error {
	var head [3]uint64
	for i := range head {
		var err error
		head[i], err = binary.ReadUvarint(c.reader)
		if err != nil {
			return err
		}
	}
	c.at = instant{c.at.sec + int64(head[0]), int32(head[1])}
	c.record = slices.Grow(c.record[:0], int(head[2]))[:head[2]]
	c.left--
	_, err := io.ReadFull(c.reader, c.record)
	return err
}

// cursors is a heap with the earliest record first.
type cursors []*cursor

func (h cursors) Len() int      { return len(h) }
func (h cursors) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *cursors) Push(c any)   { *h = append(*h, c.(*cursor)) }

func (h cursors) Less(i, j int) bool {
	x := h[i]
	y := h[j]
	switch {
	case x.at.sec != y.at.sec:
		return x.at.sec < y.at.sec
	case x.at.nsec != y.at.nsec:
		return x.at.nsec < y.at.nsec
	}
	return x.index < y.index
}

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// emitFunc takes an encoded record, and reports whether it wants more.
type emitFunc func(at instant, record []byte) bool

// merge emits the records of all runs in order.
func merge(file io.ReaderAt, runs []run, emit emitFunc) error {
	var h cursors
	for i, r := range runs {
		section := io.NewSectionReader(file, r.offset, r.size)
		c := &cursor{index: i, left: r.records, reader: bufio.NewReaderSize(section, max(mergeMemory/len(runs), minReadBuffer))}
		if err := c.advance(); err != nil {
			return fileError(err)
		}
		heap.Push(&h, c)
	}
	for len(h) > 0 {
		c := h[0]
		if !emit(c.at, c.record) {
			return nil
		}
		if c.left == 0 {
			heap.Pop(&h)
			continue
		}
		if err := c.advance(); err != nil {
			return fileError(err)
		}
		heap.Fix(&h, 0)
	}
	return nil
}
