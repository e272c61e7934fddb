package httploop

import (
	"io"
	"math/bits"
	"sync"

	"github.com/murmurate/murmurate/internal/budget"
)

const (
	minBuffer = 4 << 10
	// maxKept bounds the buffer that a connection keeps for later requests. It borrows larger ones.
	maxKept = 16 << 10
)

// spareBuffers are the buffers that can be borrowed, by the logarithm of their size.
var spareBuffers [bits.UintSize]sync.Pool

// input buffers what a client has sent. Unlike a bufio.Reader it grows, so that a request can be
// examined whole and still be passed on.
type input struct {
	from       io.Reader
	memory     *memory
	buf        []byte  // kept, or what borrowed points to
	kept       []byte  // counts towards the connection's memory
	borrowed   *[]byte // counts towards the request's memory; nil if there is none
	start, end int     // of the unconsumed bytes
	err        error   // ends all further fills
}

// bytes returns the unconsumed bytes. They are valid until the next fill or discard.
func (in *input) bytes() []byte { return in.buf[in.start:in.end] }

// discard consumes n bytes.
func (in *input) discard(n int) {
	in.start += n
	if in.start < in.end {
		return
	}
	in.start = 0
	in.end = 0
	in.giveBack()
}

// giveBack returns the borrowed buffer, if there is one.
func (in *input) giveBack() {
	if in.borrowed != nil {
		size := len(*in.borrowed)
		in.memory.request.Grow(-size)
		spareBuffers[bits.Len(uint(size))].Put(in.borrowed)
		in.buf = in.kept
		in.borrowed = nil
	}
}

// fillTo waits until n bytes are buffered.
func (in *input) fillTo(n int) error {
	for in.end-in.start < n {
		if in.err == nil && in.end == len(in.buf) {
			in.err = in.makeRoom(n)
		}
		if in.err != nil {
			return in.err
		}
		in.err = in.readAhead()
	}
	return nil
}

// makeRoom frees the end of a full buffer, for a request of n bytes.
func (in *input) makeRoom(n int) error {
	rest := in.bytes()
	if 2*len(rest) < len(in.buf) {
		in.start = 0
		in.end = copy(in.buf, rest)
		return nil
	}
	size := max(2*len(in.buf), minBuffer)
	for size < n {
		size *= 2
	}
	if size <= maxKept {
		if in.kept != nil && !in.memory.connection.Take(in.memory.ctx, size-len(in.kept)) {
			return budget.ErrFull
		}
		in.kept = make([]byte, size)
		in.buf = in.kept
		in.start = 0
		in.end = copy(in.kept, rest)
		return nil
	}
	if !in.memory.request.Take(in.memory.ctx, size) {
		return budget.ErrFull
	}
	larger, ok := spareBuffers[bits.Len(uint(size))].Get().(*[]byte)
	if !ok {
		larger = new(make([]byte, size))
	}
	in.start = 0
	in.end = copy(*larger, rest)
	in.giveBack()
	in.buf = *larger
	in.borrowed = larger
	return nil
}

// readAhead reads once into the free space, if there is any. It leaves the buffered bytes in
// place and does not remember an error, so it can watch for a disconnect and be interrupted.
func (in *input) readAhead() error {
	n, err := in.from.Read(in.buf[in.end:])
	in.end += n
	return err
}
