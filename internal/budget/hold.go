package budget

import (
	"context"
	"sync/atomic"
	"time"
)

// state says what a hold waits for, and so whether it can be evicted.
type state uint8

const (
	awaiting state = iota // its client, to send or to read
	queued                // its turn; eviction refuses the request
	running               // the node; it is never evicted
	evicted               // its owner, to free the memory; this state is final
	numStates
)

// Hold is the memory of a request or a response in transfer. It starts empty, and awaiting its
// client. Its methods are safe for concurrent use.
type Hold struct {
	evictionEntry // idle from when it began to await its client

	pool      *pool
	interrupt func()
	served    atomic.Bool // it is a Connection that has been answered

	// pool.mu guards the rest.
	bytes int64
	state state

	want   int64     // what it has asked of Take
	size   int64     // what its request then takes in all
	answer chan bool // not nil while it waits for that

	work     int64         // what it has of the work queue's memory, or waits for
	turn     chan struct{} // not nil while it is in the work queue
	bulk     bool          // it waits behind all holds that are not
	overtook bool          // it has started before an earlier one
}

// Hold returns an empty hold. If that is evicted while it awaits its client, interrupt is called
// in a new goroutine, possibly after Release. It must make the owner stop waiting and release it.
func (b *Budget) Hold(interrupt func()) *Hold { return &Hold{pool: &b.transfers, interrupt: interrupt} }

// Grow counts n more bytes, or -n fewer, without waiting. It evicts other holds if the bytes do not
// fit, and reports whether the owner may keep them. They are counted in either case.
func (h *Hold) Grow(n int) bool {
	p := h.pool
	p.mu.Lock()
	defer p.unlock(p.dropped)
	p.add(h, int64(n))
	if n < 0 {
		p.serveLine()
	}
	return h.state != evicted && (n <= 0 || p.shed(h))
}

// Await notes that the owner waits for its client, so the hold may be evicted. Like
// Run, it reports false if that has happened.
func (h *Hold) Await() bool { return h.enter(awaiting) }

// Run protects the hold from eviction. The owner must not wait for its client until Await.
func (h *Hold) Run() bool { return h.enter(running) }

func (h *Hold) enter(s state) bool {
	h.pool.mu.Lock()
	defer h.pool.mu.Unlock()
	if s == awaiting && h.state != awaiting {
		h.Progress()
	}
	return h.pool.move(h, s)
}

// Progress restarts the time for which the hold has awaited its client.
func (h *Hold) Progress() { h.pool.holds.Touch(&h.evictionEntry, time.Now()) }

// Release frees everything that the hold has, including the memory from Work.
func (h *Hold) Release() {
	p := h.pool
	p.mu.Lock()
	defer p.unlock(p.dropped)
	p.add(h, -h.bytes)
	if h.work > 0 {
		p.budget.work.finish(h)
	}
	p.serveLine()
}

// Connection is the memory that a connection takes between requests. Its methods are safe for
// concurrent use.
type Connection struct{ hold Hold }

// Connect counts a new connection of n bytes. It waits for room as [Hold.Take] does, so an accept
// loop should call it. If the connection is evicted, disconnect is called in a new goroutine.
func (b *Budget) Connect(n int, disconnect func()) *Connection {
	c := &Connection{Hold{pool: &b.connections, interrupt: disconnect}}
	if !c.hold.Take(context.Background(), n) {
		c.Grow(n)
	}
	return c
}

// Grow counts n more bytes, or -n fewer.
func (c *Connection) Grow(n int) {
	if n > 0 {
		c.hold.Progress() // so that others give way
	}
	c.hold.Grow(n)
}

// Take is Grow for memory that is yet to be allocated; see [Hold.Take].
func (c *Connection) Take(ctx context.Context, n int) bool { return c.hold.Take(ctx, n) }

// Served notes that the connection has been of use to its client. It takes no lock.
func (c *Connection) Served(now time.Time) {
	c.hold.pool.holds.Touch(&c.hold.evictionEntry, now)
	if !c.hold.served.Load() {
		c.hold.served.Store(true)
	}
}

// Release frees the memory of a connection that has closed.
func (c *Connection) Release() { c.hold.Release() }
