package transport

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/socketerr"
)

// refusedWithin is how soon after it has closed the connection the peer's port must refuse, for the
// two to count as one event.
const refusedWithin = 2 * time.Second

// peerFate is what the ends of a client's connections say about the peer's process.
type peerFate struct {
	exited atomic.Bool
	// brokenAt is when a connection last failed without notice, or nil.
	brokenAt atomic.Pointer[time.Duration]
	// refusalCountsUntil is 0 unless the peer has closed the last connection. Only Client.run uses it.
	refusalCountsUntil time.Duration
}

// Exited reports whether there is proof that the peer's process has ended: it closed the connection
// and its port then refused, or another node answers there. Unlike [Client.Refused], it is not
// misled by a firewall, which resets connections instead of closing them.
//
// A process that ends with unread data also resets its connection, so an idle OnDemand client is
// the reliable witness.
func (c *Client) Exited() bool { return c.fate.exited.Load() }

// BrokeWithin reports whether the peer's end has closed or reset a connection without notice, less
// than d ago.
func (c *Client) BrokeWithin(d time.Duration) bool {
	at := c.fate.brokenAt.Load()
	return at != nil && c.clock.now()-*at < d
}

// noteSessionEnd records whether the peer has closed a session.
func (c *Client) noteSessionEnd(cause error) {
	c.fate.refusalCountsUntil = 0
	if errors.Is(cause, errPeerClosed) || errors.Is(cause, errLeaving) {
		c.fate.refusalCountsUntil = c.clock.now() + refusedWithin
	}
}

// noteDialError records whether a failure to connect proves that the peer has exited.
func (c *Client) noteDialError(err error) {
	r, answered := errors.AsType[*refusal](err)
	anotherNode := answered && (r.reason == reasonOtherPeer || r.reason == reasonCluster)
	justClosed := c.clock.now() < c.fate.refusalCountsUntil
	if anotherNode || (justClosed && socketerr.Is(err, socketerr.Refused)) {
		c.fate.exited.Store(true)
	}
}
