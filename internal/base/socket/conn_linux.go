//go:build amd64 || arm64

package socket

import (
	"errors"
	"io"
	"iter"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// shortDeadline is the time within which a busy process may not get round to polling. With less
// left, Read looks for input before it waits, so that it cannot time out on input that is there.
const shortDeadline = time.Second

type conn struct {
	// Conn hides the other methods of the *net.TCPConn, such as WriteTo, which would bypass Read.
	Conn
	raw syscall.RawConn

	readMu sync.Mutex
	in     receiver
	next   func() (error, bool) // resumes receive
	stop   func()

	writeMu sync.Mutex
	out     sender
	send    func(fd uintptr) bool // out.send, allocated once

	readDeadline, writeDeadline deadline

	// reads counts the reads, and answered is its value before the last successful write.
	reads, answered atomic.Uint64
	hurried         atomic.Bool // the read deadline was short when it was set
}

// New takes over c, which the caller must no longer use. It returns c itself if the kernel lacks
// what the fast path needs.
func New(c *net.TCPConn) Conn {
	raw, err := c.SyscallConn()
	if err != nil || !reportsEnd() || !reportUnread(raw) {
		return c
	}
	s := &conn{Conn: c, raw: raw}
	s.readDeadline = deadline{raw: raw, ready: unix.POLLIN, apply: c.SetReadDeadline}
	s.writeDeadline = deadline{raw: raw, ready: unix.POLLOUT, apply: c.SetWriteDeadline}
	s.send = s.out.send
	s.next, s.stop = iter.Pull(s.receive)
	return s
}

func (c *conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	c.readMu.Lock()
	defer c.readMu.Unlock()
	c.in.buf = p
	began := time.Now()
	err, open := c.next()
	if err != nil && c.readDeadline.restart(err, began) {
		err, open = c.next()
	}
	c.in.buf = nil
	c.reads.Add(1)
	switch {
	case !open:
		return 0, c.opError("read", net.ErrClosed)
	case err != nil:
		return 0, c.opError("read", err)
	case c.in.errno != 0:
		return 0, c.opError("read", os.NewSyscallError("read", c.in.errno))
	case c.in.n == 0:
		return 0, io.EOF
	}
	return c.in.n, nil
}

// receive fills c.in once for each value that it yields.
//
// It is a coroutine because the poller is edge-triggered, and each call of raw.Read begins by
// forgetting the events so far. Waiting without trying first is safe only within the call that
// emptied the socket, so that call must stay open from one Read to the next.
func (c *conn) receive(yield func(error) bool) {
	open := true
	try := func(fd uintptr) (done bool) {
		if !c.in.receive(fd) {
			return false
		}
		open = yield(nil)
		return !open || !c.mayWait()
	}
	for open {
		if err := c.raw.Read(try); err != nil {
			open = yield(err)
		}
	}
}

// mayWait reports whether whatever the next Read can return is sure to cause a new event. The
// last read cannot show a reset that came with its input, but a later write would have failed.
func (c *conn) mayWait() bool {
	return c.in.n > 0 && c.in.unread == 0 && c.answered.Load() == c.reads.Load() && !c.hurried.Load()
}

func (c *conn) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return c.Conn.Write(p)
	}
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	reads := c.reads.Load()
	c.out = sender{rest: p}
	err := c.raw.Write(c.send)
	if err != nil && c.writeDeadline.restart(err, c.out.fullAt) {
		err = c.raw.Write(c.send)
	}
	n := len(p) - len(c.out.rest)
	c.out.rest = nil
	switch {
	case err != nil:
		return n, c.opError("write", err)
	case c.out.errno != 0:
		return n, c.opError("write", os.NewSyscallError("write", c.out.errno))
	}
	c.answered.Store(reads)
	return n, nil
}

func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.hurried.Store(!t.IsZero() && time.Until(t) < shortDeadline)
	return c.readDeadline.set(t)
}

func (c *conn) SetWriteDeadline(t time.Time) error { return c.writeDeadline.set(t) }

// Close needs two goroutines: closing waits for receive to leave raw.Read, and stopping receive
// waits for a Read in progress, which only closing interrupts.
func (c *conn) Close() error {
	go func() {
		c.readMu.Lock()
		defer c.readMu.Unlock()
		c.stop()
	}()
	return c.Conn.Close()
}

// opError returns the error that package net would.
func (c *conn) opError(op string, err error) error {
	if raw, ok := errors.AsType[*net.OpError](err); ok {
		err = raw.Err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
