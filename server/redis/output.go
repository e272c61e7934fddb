package redis

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// output sends a connection's replies.
//
// Normally the goroutine that executes commands also writes. But stock clients send a whole
// pipeline before they read, so a write can block until the server has read on. When the server's
// watchdog finds a blocked write, it starts a new goroutine to execute commands and queue their
// replies. The blocked one stays behind to write the queue, and ends when that is empty.
type output struct {
	// writes is incremented before and after each direct write, so it is odd during one.
	writes atomic.Uint64
	// watched is the value of writes that the watchdog saw last.
	watched uint64

	// flushing counts the goroutine that writes the queue.
	flushing sync.WaitGroup

	mu       sync.Mutex
	queueing bool
	queue    [][]byte
	unread   int // bytes in queue
}

const errUnread protocol.Failure = "ERR too many unread replies; read them, or send shorter pipelines"

// send writes or queues replies. If it reports true, another goroutine has taken over, and the
// caller must not use the connection again.
func (c *conn) send(b *batch) (relieved bool) {
	replies := b.out.Buf
	if len(replies) == 0 || c.enqueue(replies) {
		return false
	}
	if c.countedAt == 0 {
		c.countedAt = time.Since(c.server.started)
	}
	c.memory.Served(c.server.started.Add(c.countedAt))
	c.countedAt = 0
	size := 0 // of the batch, which a blocked write keeps
	if len(replies) > readSize {
		size = cap(replies) + cap(b.early.Buf) + cap(b.ops)*queuedOpBytes/2
	}
	c.hold(size)
	write := c.output.writes.Add(1)
	_, err := c.socket.Write(replies)
	c.hold(-size)
	if !c.output.writes.CompareAndSwap(write, write+1) {
		c.flush(err)
		return true
	}
	if err != nil {
		c.abandon()
	}
	return false
}

// closeWith closes the connection with an error that answers no command.
func (c *conn) closeWith(f protocol.Failure) {
	c.closing = true
	var w protocol.Writer
	w.Fail(f)
	if !c.enqueue(w.Buf) {
		_ = c.socket.SetWriteDeadline(time.Now().Add(overflowTimeout))
		_, _ = c.socket.Write(w.Buf)
	}
}

// enqueue reports false if there is no queue.
func (c *conn) enqueue(replies []byte) bool {
	o := &c.output
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.queueing {
		return false
	}
	if allowed := c.push(replies); (!allowed || o.unread > c.limits().unread) && (!c.closing || c.suspended != nil) {
		c.warn("closing a Redis connection that does not read its replies")
		c.abandon()
		c.push([]byte("-" + errUnread + "\r\n"))
		_ = c.socket.SetWriteDeadline(time.Now().Add(overflowTimeout))
	}
	return true
}

// push copies replies to the queue, and reports whether the server has the memory for them.
func (c *conn) push(replies []byte) bool {
	o := &c.output
	if last := len(o.queue) - 1; last >= 0 && len(o.queue[last]) < readSize {
		o.queue[last] = append(o.queue[last], replies...)
	} else {
		o.queue = append(o.queue, slices.Clone(replies))
	}
	o.unread += len(replies)
	return c.hold(len(replies))
}

// relieveIfBlocked starts queueing if a write has lasted since the previous call.
func (c *conn) relieveIfBlocked() {
	o := &c.output
	write := o.writes.Load()
	if write%2 == 0 || write != o.watched {
		o.watched = write
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.writes.CompareAndSwap(write, write+1) {
		o.queueing = true
		o.flushing.Add(1)
		_ = c.socket.SetWriteDeadline(time.Now().Add(writeTimeout))
		go c.serve()
	}
}

// flush writes the queue until it is empty. err is the result of the write that was blocked.
func (c *conn) flush(err error) {
	o := &c.output
	o.mu.Lock()
	defer o.mu.Unlock()
	for err == nil && len(o.queue) > 0 {
		replies := o.queue[0]
		o.queue[0] = nil
		o.queue = o.queue[1:]
		_ = c.socket.SetWriteDeadline(time.Now().Add(writeTimeout))
		o.mu.Unlock()
		_, err = c.socket.Write(replies)
		o.mu.Lock()
		o.unread -= len(replies)
		c.hold(-len(replies))
		c.transfer.Progress()
		c.memory.Served(time.Now())
	}
	if err != nil {
		abort(c.socket)
	}
	_ = c.socket.SetWriteDeadline(time.Time{})
	o.queueing = false
	o.queue = nil
	o.flushing.Done()
}
