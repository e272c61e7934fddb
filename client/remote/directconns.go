package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
)

// directConns opens and keeps the direct connections of one endpoint. It is safe for concurrent use.
//
// Invariant: idle or waiting is empty.
type directConns struct {
	pool    *Pool
	address string
	dial    dialFunc
	tls     *tls.Config // nil: plain text

	mu      sync.Mutex
	idle    []*directConn   // the most recently used last
	waiting []chan obtained // the earliest first; each has room for one value
	expiry  *time.Timer     // runs while there are idle connections
	closed  bool
}

// obtained is what a request that waits for a connection gets.
type obtained struct {
	conn *directConn
	err  error
}

// newDirectConns returns the connections to the server at base. config may be nil.
func (p *Pool) newDirectConns(base *url.URL, config *tls.Config, dial dialFunc) *directConns {
	d := &directConns{pool: p, dial: dial}
	port := "80"
	if base.Scheme == "https" {
		port = "443"
		d.tls = cmp.Or(config.Clone(), new(tls.Config))
		d.tls.ServerName = cmp.Or(d.tls.ServerName, base.Hostname())
	}
	d.address = net.JoinHostPort(base.Hostname(), cmp.Or(base.Port(), port))
	return d
}

// take returns a usable idle connection, or nil.
func (d *directConns) take() *directConn {
	for {
		d.mu.Lock()
		c := d.popLocked()
		d.mu.Unlock()
		if c == nil || c.isUsable() {
			return c
		}
		c.discard()
	}
}

func (d *directConns) popLocked() *directConn {
	last := len(d.idle) - 1
	if last < 0 {
		return nil
	}
	c := d.idle[last]
	d.idle = slices.Delete(d.idle, last, last+1)
	return c
}

// await is for a request that take has found no connection for. It opens one, but returns another if that
// becomes free sooner. Opening takes one or more round trips, in which later requests would pass this one.
func (d *directConns) await(ctx context.Context) (*directConn, error) {
	d.mu.Lock()
	if c := d.popLocked(); c != nil { // it has just become free
		d.mu.Unlock()
		return c, nil
	}
	waiter := make(chan obtained, 1)
	d.waiting = append(d.waiting, waiter)
	d.mu.Unlock()
	go d.openFor(waiter)

	select {
	case got := <-waiter:
		return got.conn, got.err
	case <-ctx.Done():
	}
	if !d.stopWaiting(waiter) {
		if got := <-waiter; got.conn != nil {
			d.keep(got.conn)
		}
	}
	return nil, context.Cause(ctx)
}

// stopWaiting reports whether waiter was still waiting. If not, whoever has removed it sends it a value.
func (d *directConns) stopWaiting(waiter chan obtained) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.Index(d.waiting, waiter)
	if i >= 0 {
		d.waiting = slices.Delete(d.waiting, i, i+1)
	}
	return i >= 0
}

// openFor opens a connection for waiter, or for a later request if that no longer needs one.
func (d *directConns) openFor(waiter chan obtained) {
	c, err := d.open()
	switch {
	case d.stopWaiting(waiter):
		waiter <- obtained{c, err}
	case err == nil:
		d.keep(c)
	}
}

func (d *directConns) open() (*directConn, error) {
	ctx, cancel := d.pool.withTimeout(d.pool.ctx, d.pool.options.Timeout)
	defer cancel()
	conn, err := d.dial(ctx, "tcp", d.address)
	if err != nil {
		return nil, err
	}
	tcp := conn.(*countingConn)
	if d.tls == nil {
		return newDirectConn(tcp, tcp), nil
	}
	secure := tls.Client(tcp, d.tls)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = tcp.Close() // no request was sent
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return newDirectConn(secure, tcp), nil
}

// put takes back c, which has just read all of response.
func (d *directConns) put(c *directConn, response *http.Response) {
	if response.Close || c.in.Buffered() > 0 {
		c.discard()
		return
	}
	d.keep(c)
}

// keep gives c to the next request.
func (d *directConns) keep(c *directConn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case len(d.waiting) > 0:
		d.waiting[0] <- obtained{conn: c}
		d.waiting = slices.Delete(d.waiting, 0, 1)
	case d.closed:
		c.discard()
	default:
		c.idleSince = time.Now()
		d.idle = append(d.idle, c)
		if d.expiry == nil {
			d.expiry = time.AfterFunc(idleTimeout, d.closeExpired)
		}
	}
}

// closeExpired closes the connections that have been idle for idleTimeout.
func (d *directConns) closeExpired() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.expiry = nil
	for len(d.idle) > 0 {
		if left := idleTimeout - time.Since(d.idle[0].idleSince); left > 0 {
			d.expiry = time.AfterFunc(left, d.closeExpired)
			return
		}
		d.idle[0].discard()
		d.idle = slices.Delete(d.idle, 0, 1)
	}
}

// close closes the idle connections, and those that become idle later.
func (d *directConns) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	if d.expiry != nil {
		d.expiry.Stop()
	}
	for _, c := range d.idle {
		c.discard()
	}
	d.idle = nil
}
