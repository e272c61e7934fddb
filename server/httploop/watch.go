package httploop

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"
)

const (
	// watchAfter is how long a handler waits before the server watches for its client to disconnect.
	// Watching takes a goroutine and system calls, which would double the cost of a quick request.
	watchAfter = 50 * time.Millisecond
	// Once manyWatched requests are that slow, the node is probably overloaded, and must not add to its
	// load. The others are then watched after watchLateAfter, when most checks have left the node's queue.
	manyWatched    = 64
	watchLateAfter = time.Second
)

// watchContext is the context of a connection's requests on the fast path. It ends when the
// client disconnects while a handler is waiting, which shows by the handler's call to Done.
type watchContext struct {
	context.Context
	cancel context.CancelFunc
	conn   *conn

	mu      sync.Mutex
	state   watchState
	timer   *time.Timer
	watcher sync.WaitGroup
}

type watchState int

const (
	noHandler watchState = iota
	unwatched
	timerSet
	watching
)

// Done implements context.Context.
func (x *watchContext) Done() <-chan struct{} {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.state == unwatched {
		x.state = timerSet
		delay := watchAfter
		if x.conn.server.watched.Load() >= manyWatched {
			delay = watchLateAfter
		}
		if x.timer == nil {
			x.timer = time.AfterFunc(delay, x.watch)
		} else {
			x.timer.Reset(delay)
		}
	}
	return x.Context.Done()
}

// watch reads from the client until it disconnects or sends more, or until end interrupts.
func (x *watchContext) watch() {
	x.mu.Lock()
	if x.state != timerSet {
		x.mu.Unlock()
		return
	}
	x.state = watching
	x.watcher.Add(1)
	defer x.watcher.Done()
	x.conn.server.watched.Add(1)
	defer x.conn.server.watched.Add(-1)
	_ = x.conn.socket.SetReadDeadline(time.Time{})
	x.mu.Unlock()
	if err := x.conn.in.readAhead(); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		x.cancel()
	}
}

// begin is called before the handler. Until end, the connection must leave its input alone.
func (x *watchContext) begin() { x.swap(unwatched) }

// end is called after the handler.
func (x *watchContext) end() {
	switch x.swap(noHandler) {
	case timerSet:
		x.timer.Stop()
	case watching:
		x.conn.setReadDeadline(longAgo)
		x.watcher.Wait()
	case noHandler, unwatched:
	}
}

func (x *watchContext) swap(next watchState) (previous watchState) {
	x.mu.Lock()
	defer x.mu.Unlock()
	previous = x.state
	x.state = next
	return previous
}
