package murmurate

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/internal/graceful"
)

// ServeOptions configures [Node.Serve]. The zero value suits most services.
type ServeOptions struct {
	// Listener accepts the connections, and is closed by Serve. Nil: Serve listens on the
	// server's Addr.
	Listener net.Listener
	// ShutdownTimeout is how long the requests in flight may take to finish. After that,
	// their connections are closed and Serve returns an error. 0: 10 s.
	// A longer time also applies to closing the node, which comes next.
	ShutdownTimeout time.Duration
}

// Serve runs srv until the process receives SIGINT or SIGTERM, ctx ends, or srv or the node
// fails. It serves HTTPS if srv.TLSConfig is set. It then stops in this order:
//
//  1. [Node.Drain] reports the node as not ready, and hands its counters to the other members.
//     After 2 s, the handoff continues in the background.
//  2. [http.Server.Shutdown] lets the requests in flight finish. Their checks still work.
//     It does not wait for hijacked connections, such as WebSockets.
//  3. [Node.Close] leaves the cluster, within 10 s or a longer ShutdownTimeout.
//
// Serve returns nil after an orderly stop, and [ErrCountersLost] in its error if counters could
// be neither handed off nor saved. Whatever it returns, the node is closed. It handles
// signals only until the stop begins, so a second one ends the process at once.
func (n *Node) Serve(ctx context.Context, srv *http.Server, o ServeOptions) error {
	served := servedNode{Node: n, closeWithin: max(closeTimeout, o.ShutdownTimeout)}
	return graceful.Serve(ctx, served, srv, graceful.Options(o))
}

// The time that Serve gives to Drain, and at least to Close.
const (
	drainTimeout = 2 * time.Second
	closeTimeout = 10 * time.Second
)

// servedNode gives Drain and Close deadlines of their own, so that a slow request cannot use
// up the time for leaving the cluster.
type servedNode struct {
	*Node
	closeWithin time.Duration
}

func (n servedNode) Drain() error {
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	return n.Node.Drain(ctx)
}

func (n servedNode) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), n.closeWithin)
	defer cancel()
	return n.Node.Close(ctx)
}
