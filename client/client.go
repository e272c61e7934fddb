package client

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/client/internal/localcount"
	"github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/waiter"
)

// Errors, matched with errors.Is.
var (
	// ErrUnavailable means that no node gave an answer. The error also wraps the cause.
	ErrUnavailable = errors.New("murmurate: no node answered")
	// ErrUncertain accompanies ErrUnavailable if the call may have been executed anyway.
	// Repeating such a check could charge it twice, unless it has an ID.
	ErrUncertain = wire.ErrUncertain
	// ErrClosed means that the client is closed.
	ErrClosed = remote.ErrClosed
	// ErrNever means that waiting does not help: the request costs more than a limit can hold.
	ErrNever = waiter.ErrNever
)

// Client sends checks to the nodes of one cluster. It is safe for concurrent use. Share
// one Client in a program, so that its calls can be batched.
type Client struct {
	limitScope *routescope.Scope
	options    Options
	token      atomic.Pointer[string]
	pool       *remote.Pool
	batcher    remote.Batcher
	retrier    remote.Batcher // for calls with an ID, whose batches may be sent again
	waits      waiter.Scheduler
	outlines   outlines
	denials    denialCache
	flood      flood
	meter      overload.Meter // probes only when a call is late
	watching   sync.Once

	local         *localcount.Counters
	localLog      logsample.Sampler[struct{}]
	warnedOfLocal atomic.Bool // since a node last decided a check

	mu          sync.RWMutex    // orders the start of background work and Close
	life        context.Context // ends when Close is called
	end         context.CancelCauseFunc
	background  sync.WaitGroup
	refunds     atomic.Int32 // the number of refunds in the background
	unpricedLog logsample.Sampler[struct{}]
	overloadLog logsample.Sampler[struct{}]
	lostLog     logsample.Sampler[struct{}] // throttles the log of lost settlements
}

// New returns a client, which the caller must close. It does not connect, so it succeeds while
// the cluster is down; see [Client.Ping]. The error says what to change in o.
func New(o Options) (*Client, error) { return newClient(o, nil) }

// newClient is New with a dial function, which tests give for a simulated network.
func newClient(o Options, dial func(ctx context.Context, network, address string) (net.Conn, error)) (*Client, error) {
	urls, err := o.validate()
	if err != nil {
		return nil, err
	}
	c := &Client{options: o, flood: flood{timeout: o.Timeout}, limitScope: routescope.New()}
	if err := c.SetToken(o.Token); err != nil {
		return nil, err
	}
	c.local = localcount.New(localKeys)
	c.localLog.Interval = time.Minute
	c.life, c.end = context.WithCancelCause(context.Background())
	c.pool = remote.New(remote.Options{
		URLs: urls, TLS: o.TLS.Clone(), Timeout: o.Timeout, Meter: &c.meter, Logger: o.Logger, Probe: c.policiesRequest, Dial: dial,
		Lookup: func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		},
	})
	c.limitScope.NoteServers(urls)
	c.connectBatcher(&c.batcher, false)
	c.connectBatcher(&c.retrier, true)
	c.waits = waiter.Scheduler{Checker: waitBackend{c}, Leases: waitBackend{c}, Closing: c.life.Done(), Closed: ErrClosed, Final: ErrUncertain}
	return c, nil
}

// Close ends waits and leases, and lets calls and settlements in flight finish until ctx
// ends. A settlement that has failed gets one last attempt. Unreleased slots are freed when their
// TTL expires. Later checks are decided by the failure mode, and return ErrClosed.
func (c *Client) Close(ctx context.Context) error {
	c.mu.Lock()
	c.end(ErrClosed)
	c.mu.Unlock()
	defer c.pool.Close()
	c.batcher.Submit(c.denials.close()...)
	err := remote.Wait(ctx, &c.background)
	return cmp.Or(err, c.batcher.Close(ctx), c.retrier.Close(ctx))
}

// spawn runs f in a goroutine that Close waits for. It reports false if the client is closed.
func (c *Client) spawn(f func()) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.life.Err() != nil {
		return false
	}
	c.background.Go(f)
	return true
}

// header returns the header of a request whose body has the given type, if it has a body.
func (c *Client) header(contentType string) http.Header {
	h := make(http.Header, 4)
	if contentType != "" {
		h.Set("Content-Type", contentType)
	}
	if token := *c.token.Load(); token != "" {
		h.Set("Authorization", "Bearer "+token)
	}
	return h
}

// LimitScope returns what the one-line limits of this client have in common. It is for package httpapi.
func (c *Client) LimitScope() *routescope.Scope { return c.limitScope }
