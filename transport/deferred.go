package transport

import (
	"encoding/binary"
	"runtime"
	"sync"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// deferredReplies tracks a connection's calls whose verdict has a Later. Each reply is written
// when it is ready; those that become ready during a write share the next frame.
type deferredReplies struct {
	waiting sync.WaitGroup

	mu         sync.Mutex
	unresolved int      // calls that wait for their verdict
	ready      [][]byte // encoded replies that are not written yet
}

// maxDeferred bounds a connection's deferred calls, each of which has a goroutine. It exceeds a
// client's default window.
const maxDeferred = 8192

// deferReply starts a goroutine that calls later(left) and writes the reply. It reports false,
// and does nothing, if too many calls are waiting.
func (c *conn) deferReply(index uint64, left time.Duration, later Later, results []limiter.Result, ops []keyspace.CounterOp, program *keyspace.Program) bool {
	l := &c.deferred
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unresolved >= maxDeferred {
		return false
	}
	l.unresolved++
	l.waiting.Go(func() {
		verdict := later(left)
		packCounterResults(verdict, ops, results)
		reply := appendOutcome(appendReply(nil, index, verdict, results), verdict, program)
		l.mu.Lock()
		l.unresolved--
		l.ready = append(l.ready, reply)
		first := len(l.ready) == 1
		l.mu.Unlock()
		if !first {
			return // the goroutine of the first reply writes them all
		}
		runtime.Gosched() // one disk write completes many calls; let them share the frame
		if err := c.writeDeferred(); err != nil {
			_ = c.raw.Close() // which ends the reader
		}
	})
	return true
}

// writeDeferred writes the deferred replies that are ready, if any.
func (c *conn) writeDeferred() error {
	l := &c.deferred
	c.writeLock <- struct{}{}
	defer func() { <-c.writeLock }()
	l.mu.Lock()
	known := l.ready
	l.ready = nil
	l.mu.Unlock()
	for len(known) > 0 {
		frame := binary.LittleEndian.AppendUint64(openFrame(nil, frameReplies), c.server.options.Placement.Digest())
		for len(known) > 0 && len(frame) < frameBytes {
			frame = append(frame, known[0]...)
			known = known[1:]
		}
		if err := c.out.write(closeFrame(frame, 0)); err != nil {
			return err
		}
	}
	return nil
}

// write writes whole frames under the write lock.
func (c *conn) write(frames []byte) error {
	c.writeLock <- struct{}{}
	defer func() { <-c.writeLock }()
	return c.out.write(frames)
}
