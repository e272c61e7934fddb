package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// ClientOptions configure a [Client].
type ClientOptions struct {
	// Address is the peer's, host:port. Required.
	Address string
	// Peer is the id of the node that is expected there: a connection that
	// reaches another is refused. Empty: any.
	Peer string
	// Self is this node. Required.
	Self Identity
	// Placement is this node's. Required.
	Placement Placement
	// Feed is this node's. Nil: it has none.
	Feed Feed
	// TLS is the configuration that [SecretTLS] makes, or that of
	// [Certificates]. Nil: plain TCP.
	TLS *tls.Config
	// OnDemand sends heartbeats only while calls are outstanding: for nodes
	// in the client role. An idle session then counts as reachable for as
	// long as the connection stands, and after a long idle time the first
	// call finds out by its deadline.
	OnDemand bool
	// DialContext opens the connection. Nil: a net.Dialer.
	DialContext func(ctx context.Context, network, address string) (net.Conn, error)
	// Queue is the number of calls that may wait to be sent. 0 is 8,192.
	Queue int
	// Window is the number of calls that may have been sent and not yet be
	// answered. 0 is 4,096.
	Window int
	// Timeout returns how long the peer may be silent before the session is down. It
	// is called often, and must not block. With it, an idle session sends three pings
	// in that time, a session is up again as soon as the peer answers, and parcels are
	// sent whenever there is a connection. Nil: 300 ms, a ping every 50 ms, and a
	// session that was down stays so for a second.
	Timeout func() time.Duration
	// Patience is for the nodes of this module. If it is set, calls are sent until the peer
	// has been silent for that long, even if the session is down. They return as soon as it is
	// down, and the error of a call without a reply carries that reply when it arrives.
	Patience time.Duration
	// Logger receives sessions made and lost. Nil: none.
	Logger *slog.Logger

	// silence replaces downAfter where a test runs on a machine too busy to
	// keep time. 0: the protocol's.
	silence time.Duration
}

// Client is this node's conversation with one peer: one connection at a
// time, made again whenever it is lost. It is safe for concurrent use.
type Client struct {
	options ClientOptions
	log     *sampledLog
	clock   clock
	pool    sync.Pool // of *group
	session atomic.Pointer[session]
	last    atomic.Pointer[error]
	cancel  context.CancelFunc
	done    chan struct{}
	stats   clientCounters
}

// Dial makes a Client. It returns at once: the client connects, and connects
// again, in the background until it is closed.
func Dial(o ClientOptions) *Client {
	o.Queue = cmp.Or(o.Queue, 8192)
	o.Window = cmp.Or(o.Window, 4096)
	o.silence = cmp.Or(o.silence, downAfter)
	if o.DialContext == nil {
		o.DialContext = new(net.Dialer).DialContext
	}
	c := &Client{
		options: o,
		clock:   newClock(),
		pool:    sync.Pool{New: func() any { return newGroup() }},
		done:    make(chan struct{}),
	}
	c.log = newSampledLog(o.Logger, c.clock)
	var ctx context.Context
	ctx, c.cancel = context.WithCancel(context.Background())
	go c.run(ctx)
	return c
}

// Do asks the peer to decide call and fills results, which has one element
// for each charge, only if it returns nil. It returns by the deadline or when
// ctx ends, whichever is first.
//
// The errors are ErrDown, ErrQueueFull, ErrOldPeer and ErrNotSent (nothing was sent), ErrDeadline,
// ErrBroken and that of ctx (the call may have been charged if its bytes were
// sent), a *[RefusedError] (answered, nothing charged), and others for calls
// that cannot be sent at all. No call is ever sent twice.
func (c *Client) Do(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	j := limiter.Job{Call: call, Results: results}
	c.DoEach(ctx, deadline, []*limiter.Job{&j})
	return j.Err
}

// DoEach is [Client.Do] for many calls, which leave together and are waited for together.
// Each has the Err that Do would have returned.
func (c *Client) DoEach(ctx context.Context, deadline time.Time, jobs []*limiter.Job) {
	s, err := c.session.Load(), ctx.Err()
	if err != nil {
		err = notSent(err)
	}
	if err != nil || s == nil {
		for _, j := range jobs {
			j.Err = cmp.Or(err, ErrDown)
		}
		return
	}
	g := c.pool.Get().(*group)
	g.deadline = deadline.Sub(c.clock.start)
	for _, j := range jobs {
		g.add(j.Call, j.Results, s.speaks)
	}
	if accepted, left := s.enqueue(g); accepted > 0 {
		c.stats.calls.Add(uint64(accepted))
		if err = s.await(ctx, g, left); err != nil {
			c.stats.late.Add(uint64(s.leave(g, err)))
		}
	}
	for i, j := range jobs {
		j.Err = g.calls[i].err
	}
	if err == nil {
		g.reset()
		c.pool.Put(g)
	}
}

// Reachable reports whether the session is up now: the connection stands,
// the peer has answered something that was sent within the last 300 ms, and
// after a loss has been well for 1 s; see also ClientOptions.Timeout. It reads the clock.
func (c *Client) Reachable() bool {
	s := c.session.Load()
	return s != nil && s.up()
}

// Alive reports whether a peer is worth waiting for: it has been silent for less than
// ClientOptions.Patience, and no connection to it has failed.
func (c *Client) Alive() bool {
	if s := c.session.Load(); s != nil {
		return s.awaited()
	}
	return c.LastError() == nil && c.stats.sessions.Load() == 0 && c.clock.now() < c.options.Patience
}

// Answered reports whether the session is up, as Reachable says, and the peer
// has answered something that was sent less than within ago. So it had this
// node's word at some time since then. An idle session asks every 50 ms: to hold
// without a break, within must exceed that and a round trip. One that is OnDemand
// asks nothing while it is idle. Answered reads the clock.
func (c *Client) Answered(within time.Duration) bool {
	s := c.session.Load()
	return s != nil && s.answered(within)
}

// Lasts is how long the session has been up without a break, as Reachable says; 0 if it
// is not up.
func (c *Client) Lasts() time.Duration {
	if s := c.session.Load(); s != nil {
		return s.lasts()
	}
	return 0
}

// Refresh has the peer asked for a sign of life, which comes with what its
// feed has that is new. A session that is not OnDemand needs none: it asks all
// the time. Refresh does not wait for the answer.
func (c *Client) Refresh() {
	if s := c.session.Load(); s != nil {
		s.refresh()
	}
}

// LastError is why there is no session at the moment, or nil if there is one
// or the first attempt is still under way.
func (c *Client) LastError() error {
	if err := c.last.Load(); err != nil {
		return *err
	}
	return nil
}

// Refused reports whether there is evidence that the peer's process has ended: the
// last attempt to connect was refused, or was answered by another node.
func (c *Client) Refused() bool {
	err := c.LastError()
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.reason == reasonOtherPeer
	}
	const onWindows = syscall.Errno(10061)
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, onWindows)
}

// Close ends the session and all calls in flight, and does not wait for
// them, so that it may be called from anywhere, [Placement.Merge] included.
// It is idempotent.
func (c *Client) Close() { c.cancel() }

// Done is closed when a closed client has let go of everything.
func (c *Client) Done() <-chan struct{} { return c.done }
