package transport

import (
	"net"
	"time"
)

// frameWriter writes frames to a connection. A write fails if the peer does not read for about
// frameTimeout.
type frameWriter struct {
	conn     net.Conn
	clock    clock
	deadline time.Duration // the current write deadline
}

// write sends whole frames. After an error, the connection is unusable.
func (w *frameWriter) write(frames []byte) error {
	// Moving the deadline costs as much as a small write, so it moves only
	// when less than three quarters are left.
	if now := w.clock.now(); w.deadline-now < frameTimeout*3/4 {
		w.deadline = now + frameTimeout
		if err := w.conn.SetWriteDeadline(w.clock.start.Add(w.deadline)); err != nil {
			return err
		}
	}
	_, err := w.conn.Write(frames)
	return err
}

// reuse returns buf emptied, or nil if it has grown too large to keep.
func reuse(buf []byte) []byte {
	if cap(buf) > 4*bufferBytes {
		return nil
	}
	return buf[:0]
}
