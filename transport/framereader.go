package transport

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// clock measures time as the duration since its creation.
type clock struct{ start time.Time }

func newClock() clock { return clock{start: time.Now()} }

// now returns the time since c was created.
func (c clock) now() time.Duration { return time.Since(c.start) }

// frameReader reads frames from a connection. It does not copy frames that fit in its buffer.
type frameReader struct {
	// limit bounds the body of the next frame.
	limit int
	// timeout is how long a frame may take from its first byte to its last. If it is 0, the
	// connection's own deadline applies.
	timeout time.Duration
	// beforeWait is called before each wait for the first byte of a frame.
	beforeWait func() error

	conn        net.Conn
	source      stampedReader
	buf         *bufio.Reader
	used        int // bytes of the last frame, still in buf
	hasDeadline bool
}

func newFrameReader(conn net.Conn, c clock) *frameReader {
	r := &frameReader{conn: conn, limit: maxHelloBytes}
	r.source = stampedReader{from: conn, clock: c, last: c.now()}
	r.buf = bufio.NewReaderSize(&r.source, bufferBytes)
	return r
}

// stampedReader records the earliest time at which the bytes that it last read can have arrived.
type stampedReader struct {
	from   io.Reader
	clock  clock
	stalls *stallWatch // nil if arrival times are not needed
	// at is the earliest possible arrival of the bytes last read.
	at   time.Duration
	last time.Duration // when the last read returned
}

// A read that takes less than immediateRead did not block.
const immediateRead = 50 * time.Microsecond

// Read reads into p, and sets s.at to the earliest time at which the bytes can have arrived.
// Bytes that were available immediately are dated to the previous read, and bytes read after a
// stall of the process to the start of the stall.
func (s *stampedReader) Read(p []byte) (int, error) {
	before := s.clock.now()
	n, err := s.from.Read(p)
	now := s.clock.now()
	s.at = now
	if now-before < immediateRead {
		s.at = s.last
	}
	if s.stalls != nil {
		s.at = min(s.at, s.stalls.earliest(now))
	}
	s.last = now
	return n, err
}

// next waits for a frame. arrived is the earliest time at which its first byte can have arrived.
// body is valid until the next call.
func (r *frameReader) next() (k kind, body []byte, arrived time.Duration, err error) {
	if _, err = r.buf.Discard(r.used); err != nil {
		return 0, nil, 0, err
	}
	r.used = 0
	if err = r.waitForFirst(); err != nil {
		return 0, nil, 0, err
	}
	arrived = r.source.at
	if first, _ := r.peek(1); !kind(first[0]).known() { // waitForFirst has buffered a byte
		return 0, nil, 0, fmt.Errorf("%w: kind %d", errMalformed, first[0])
	}
	header, err := r.peek(headerBytes)
	if err != nil {
		return 0, nil, 0, err
	}
	k, n := parseHeader(header)
	if n > r.limit {
		return 0, nil, 0, fmt.Errorf("%w: kind %d, %d bytes, at most %d allowed", errMalformed, k, n, r.limit)
	}
	if headerBytes+n > r.buf.Size() {
		body, err = r.readLong(n)
		return k, body, arrived, err
	}
	frame, err := r.peek(headerBytes + n)
	if err != nil {
		return 0, nil, 0, err
	}
	r.used = len(frame)
	return k, frame[headerBytes:], arrived, nil
}

// waitForFirst waits for the first byte of a frame, without the frame timeout.
func (r *frameReader) waitForFirst() error {
	if r.buf.Buffered() > 0 {
		return nil
	}
	if r.hasDeadline {
		r.hasDeadline = false
		if err := r.conn.SetReadDeadline(time.Time{}); err != nil {
			return err
		}
	}
	if r.beforeWait != nil {
		if err := r.beforeWait(); err != nil {
			return err
		}
	}
	_, err := r.buf.Peek(1)
	return err
}

// peek returns the first n bytes of the current frame.
func (r *frameReader) peek(n int) ([]byte, error) {
	if r.buf.Buffered() < n {
		if err := r.setFrameDeadline(); err != nil {
			return nil, err
		}
	}
	b, err := r.buf.Peek(n)
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return b, err
}

// resume makes next usable after the read deadline was moved to interrupt it. A frame in
// readLong cannot be resumed, so its error is never a timeout.
func (r *frameReader) resume() { r.hasDeadline = false }

// setFrameDeadline starts the timeout of the current frame, unless it has been started.
func (r *frameReader) setFrameDeadline() error {
	if r.hasDeadline || r.timeout == 0 {
		return nil
	}
	r.hasDeadline = true
	return r.conn.SetReadDeadline(time.Now().Add(r.timeout))
}

// readLong reads the body of a frame that does not fit in the buffer. It allocates as bytes
// arrive, and does not trust the announced length.
func (r *frameReader) readLong(n int) ([]byte, error) {
	if err := r.setFrameDeadline(); err != nil {
		return nil, err
	}
	if _, err := r.buf.Discard(headerBytes); err != nil {
		return nil, err
	}
	var body []byte
	for len(body) < n {
		part := min(n-len(body), bufferBytes)
		start := len(body)
		body = append(body, make([]byte, part)...)
		if _, err := io.ReadFull(r.buf, body[start:]); err != nil {
			return nil, fmt.Errorf("%w: %d bytes, cut short: %s", errMalformed, n, err.Error())
		}
	}
	return body, nil
}

// startsLikeTLS waits for the connection's first byte and reports whether it begins a TLS
// record.
func (r *frameReader) startsLikeTLS() bool {
	first, err := r.buf.Peek(1)
	return err == nil && looksLikeTLS(first[0])
}

// ready reports whether next would return without waiting.
func (r *frameReader) ready() bool {
	have := r.buf.Buffered() - r.used
	if have < headerBytes {
		return false
	}
	frame, err := r.buf.Peek(r.used + headerBytes)
	if err != nil {
		return false
	}
	_, n := parseHeader(frame[r.used:])
	return have-headerBytes >= n
}
