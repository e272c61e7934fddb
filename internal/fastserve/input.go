package fastserve

import "io"

const (
	minBuffer = 4 << 10
	// maxKept bounds a buffer that is kept for later requests.
	maxKept = 64 << 10
)

// input buffers what a client has sent. Unlike a bufio.Reader it grows, so that a request can be
// examined whole and still be passed on.
type input struct {
	from       io.Reader
	buf        []byte
	start, end int   // of the unconsumed bytes
	err        error // ends all further fills
}

// bytes returns the unconsumed bytes. They are valid until the next fill.
func (in *input) bytes() []byte { return in.buf[in.start:in.end] }

// discard consumes n bytes.
func (in *input) discard(n int) {
	if in.start += n; in.start < in.end {
		return
	}
	in.start, in.end = 0, 0
	if len(in.buf) > maxKept {
		in.buf = nil
	}
}

// fill waits for more bytes. The buffer grows only when it is full, so a client cannot
// claim memory by announcing a length.
func (in *input) fill() error {
	if in.err != nil {
		return in.err
	}
	if in.end == len(in.buf) {
		rest := in.bytes()
		if 2*len(rest) >= len(in.buf) {
			in.buf = make([]byte, max(2*len(in.buf), minBuffer))
		}
		in.start, in.end = 0, copy(in.buf, rest)
	}
	before := in.end
	if in.err = in.readAhead(); in.end > before {
		return nil
	}
	return in.err
}

// fillTo waits until n bytes are buffered.
func (in *input) fillTo(n int) error {
	for in.end-in.start < n {
		if err := in.fill(); err != nil {
			return err
		}
	}
	return nil
}

// readAhead reads once into the free space, if there is any. It leaves the buffered bytes in
// place and does not remember an error, so it can watch for a disconnect and be interrupted.
func (in *input) readAhead() error {
	if in.buf == nil {
		in.buf = make([]byte, minBuffer)
	}
	n, err := in.from.Read(in.buf[in.end:])
	in.end += n
	return err
}
