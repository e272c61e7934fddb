package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// conn is a client's connection. Except where noted, only the goroutine in serve uses it.
type conn struct {
	server *Server
	socket net.Conn
	id     int64
	// ctx ends when the budget evicts the connection.
	ctx    context.Context
	cancel context.CancelFunc
	session
	tx      transaction
	watched watched

	// in[parsed:] has been read and not yet executed.
	in         []byte
	parsed     int
	blankLines int
	// suspended has commands from in[:parsed] that wait until earlier replies have been sent.
	suspended *batch
	// closing means that no more commands are parsed.
	closing bool
	// overloaded is set if the node's queue has refused a command of the last batch.
	overloaded bool
	// countedAt is when operations last ran, since server.started, or 0 if none have since the last
	// write. It saves that write a reading of the clock.
	countedAt time.Duration

	// The times by which the client must have authenticated and completed its command, and after
	// which draining no longer waits for a pause. Each is zero while it does not apply.
	authBy, commandBy, drainBy time.Time
	// deadline is the socket's read deadline, unless drain has replaced it.
	deadline time.Time

	// These are shared with other goroutines.
	draining atomic.Bool
	held     atomic.Int64
	memory   *budget.Connection
	transfer *budget.Hold // what is held beyond freeBytes
	output   output
}

// longAgo is a deadline that interrupts a read.
var longAgo = time.Unix(1, 0)

// newConn waits for room in the budget.
func newConn(s *Server, socket net.Conn) *conn {
	size := connBytes
	if _, secure := socket.(*tls.Conn); secure {
		size += tlsBytes
	}
	c := &conn{server: s, socket: socket, id: s.lastID.Add(1)}
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	disconnect := func() {
		c.cancel()
		abort(socket)
	}
	c.memory = s.options.Budget.Connect(size, disconnect)
	c.transfer = s.options.Budget.Hold(disconnect)
	return c
}

// release returns the connection's memory to the budget.
func (c *conn) release() {
	c.cancel()
	c.transfer.Release()
	c.memory.Release()
}

func (c *conn) start() {
	if secure, ok := c.socket.(*tls.Conn); ok {
		err := c.handshake(secure)
		c.closing = err != nil
		if c.closing && !errors.Is(err, io.EOF) && !c.draining.Load() {
			c.warn("TLS handshake with a Redis client failed", "error", err)
		}
	}
	c.resize(readSize)
	c.serve()
}

// handshake runs the TLS handshake, which drain interrupts. It is bounded by a deadline and not by a
// timer, because the socket restarts a deadline that passes while this process is paused.
func (c *conn) handshake(secure *tls.Conn) error {
	_ = secure.SetDeadline(time.Now().Add(stallTimeout))
	if c.draining.Load() {
		_ = secure.SetReadDeadline(longAgo) // the line above may have undone the deadline of drain
	}
	err := secure.HandshakeContext(c.server.ctx)
	if errors.Is(err, os.ErrDeadlineExceeded) && !c.draining.Load() {
		abort(secure) // a stalled client is owed no time to read a reply
	}
	_ = secure.SetDeadline(time.Time{})
	return err
}

// serve answers commands until the connection closes or another goroutine has taken over.
func (c *conn) serve() {
	for !c.closing || c.suspended != nil {
		if c.overloaded && c.suspended == nil {
			c.rest()
		}
		b := newBatch(c)
		more := c.execute(b)
		if c.draining.Load() && !c.closing && c.suspended == nil {
			more = c.closeIfAtRest() || more
		}
		if len(b.out.Buf) <= readSize { // the budget counts more only while it is written
			c.server.lockstep.Yield()
		}
		relieved := c.send(b)
		b.release()
		if relieved {
			return
		}
		if !more && !c.closing {
			c.await()
			c.server.lockstep.Yield()
		}
	}
	c.close()
}

// execute answers the buffered commands into b.out. It reports whether it stopped early because
// the batch could take no more.
func (c *conn) execute(b *batch) (more bool) {
	if len(b.pending) > 0 && !b.reply() {
		return true
	}
	c.checkToken()
	// The arguments of commands share the buffer's memory, which stays as it is until the batch
	// has run. Whatever outlives the batch must be cloned.
	in := unsafe.String(unsafe.SliceData(c.in), len(c.in)) //nolint:gosec // see above
	for !c.closing && c.parsed < len(in) {
		// Earlier commands must not become a part of a transaction.
		if c.tx.open && len(b.pending) > 0 && !b.run() {
			return true
		}
		more = b.full()
		if more {
			break
		}
		args, size, err := parse(in[c.parsed:], b.args[:0], c.limits())
		b.args = args
		if err != nil {
			c.refuse(b, err)
			break
		}
		if size == 0 {
			break
		}
		text := in[c.parsed : c.parsed+size]
		c.parsed += size
		if len(args) > 0 {
			c.blankLines = 0
			c.commandBy = time.Time{}
			if !b.dispatch(args, text) {
				c.parsed -= size
				more = true
				break
			}
		} else {
			c.blankLines++
			if c.blankLines > maxBlankLines {
				c.refuse(b, protocolError("too many empty requests"))
			}
		}
	}
	return !b.run() || more
}

// abandon closes the connection without running the commands that wait.
func (c *conn) abandon() {
	if c.suspended != nil {
		c.suspended.flushTally()
		c.suspended.discard()
	}
	c.closing = true
	c.suspended = nil
}

// refuse answers with a last error.
func (c *conn) refuse(b *batch, err error) {
	b.answered(&unknown, protocol.Failure("ERR "+err.Error()))
	c.closing = true
}

// await reads more input, or closes the connection. It may also return because of drain.
func (c *conn) await() {
	var deadline time.Time
	if c.parsed < len(c.in) || c.tx.held > freeBytes {
		if c.commandBy.IsZero() {
			c.commandBy = time.Now().Add(stallTimeout)
		}
		deadline = c.commandBy
	}
	reason := errStalled
	if !c.authenticated {
		if c.authBy.IsZero() {
			c.authBy = time.Now().Add(authTimeout)
		}
		if deadline.IsZero() || c.authBy.Before(deadline) {
			deadline = c.authBy
			reason = errAuthTimeout
		}
	}
	// A pool may leave a WATCH open for ever, and that must not hold up a shutdown.
	awaitsMulti := deadline.IsZero() && c.watched.active() && !c.tx.open
	if awaitsMulti {
		deadline = c.drainBy
	}
	switch err := c.read(deadline); {
	case err == nil:
	case errors.Is(err, os.ErrDeadlineExceeded) && !awaitsMulti:
		c.closeWith(reason)
	case errors.Is(err, errNoRoom):
		c.closeWith(errMemory)
	default:
		c.closing = true
	}
}

const (
	errStalled     protocol.Failure = "ERR Protocol error: timed out waiting for the rest of the request"
	errAuthTimeout protocol.Failure = "NOAUTH Timed out waiting for authentication."
	errMemory      protocol.Failure = "OOM too much memory is held for Redis clients; send smaller requests, or retry"
)

var errNoRoom = errors.New("no memory for a long command")

// read appends to the input. It returns without input if drain has been called and
// closeIfAtRest has not yet seen that.
func (c *conn) read(deadline time.Time) error {
	if !c.makeRoom() {
		return errNoRoom
	}
	for {
		if !deadline.Equal(c.deadline) {
			c.deadline = deadline
			_ = c.socket.SetReadDeadline(deadline)
		}
		// This comes after setting the deadline, which may have undone that of drain.
		if c.draining.Load() && c.drainBy.IsZero() {
			return nil
		}
		n, err := c.socket.Read(c.in[len(c.in):cap(c.in)])
		c.in = c.in[:len(c.in)+n]
		if n > 0 {
			return nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || (!deadline.IsZero() && !time.Now().Before(deadline)) {
			return err
		}
		c.deadline = longAgo
	}
}

// makeRoom drops the executed input and fits the buffer to the client's needs.
func (c *conn) makeRoom() bool {
	size := cap(c.in)
	filled := len(c.in) == cap(c.in)
	c.in = c.in[:copy(c.in, c.in[c.parsed:])]
	c.parsed = 0
	switch {
	case len(c.in) == size && size >= anonymous.bytes:
		return c.resize(trusted.bytes) // at once, so that long commands do not wait for each other half read
	case len(c.in) == size, filled && size < pipelineReadSize && c.authenticated:
		return c.resize(2 * size)
	case len(c.in) < pipelineReadSize && size > pipelineReadSize:
		c.resize(pipelineReadSize)
	}
	return true
}

func (c *conn) resize(size int) bool {
	if more := size - cap(c.in); more < 0 || (size <= pipelineReadSize && c.held.Load() > freeBytes/2) {
		// A client that holds much for other reasons is not made to wait for an ordinary buffer.
		c.hold(more)
	} else if !c.take(more) {
		return false
	}
	c.in = append(make([]byte, 0, size), c.in...)
	return true
}

// drain makes the connection close soon. Any goroutine may call it.
func (c *conn) drain() {
	if !c.draining.Swap(true) {
		_ = c.socket.SetReadDeadline(longAgo)
	}
}

// closeIfAtRest closes a draining connection if the client has nothing under way, and reports
// whether it has read more input instead. A client retries a broken pipeline whole, so the
// connection must not close in one. It is called while the last replies are still unsent: input
// that arrives then cannot be a reaction to them, and so continues a pipeline.
func (c *conn) closeIfAtRest() (more bool) {
	now := time.Now()
	if c.drainBy.IsZero() {
		c.drainBy = now.Add(drainPatience)
	}
	if c.tx.open {
		return false
	}
	c.closing = now.After(c.drainBy)
	if c.closing || c.parsed < len(c.in) {
		return false
	}
	if c.watched.active() {
		return false // a client that reconnects may send its transaction without the WATCH
	}
	c.closing = c.read(now.Add(drainPause)) != nil
	return !c.closing
}

// close ends the connection once the replies are sent. Closing a socket that has unread input
// resets it, which can destroy replies in transit, so the input is discarded for a while.
func (c *conn) close() {
	_ = c.socket.SetReadDeadline(time.Time{})
	discarded := make(chan struct{})
	go func() {
		defer close(discarded)
		_, _ = io.Copy(io.Discard, c.socket)
	}()
	c.output.flushing.Wait()
	timer := time.AfterFunc(lingerTimeout, func() { abort(c.socket) })
	if socket, ok := c.socket.(interface{ CloseWrite() error }); ok {
		_ = socket.CloseWrite()
	}
	<-discarded
	timer.Stop()
	abort(c.socket)
	c.release()
	c.server.forget(c)
}
