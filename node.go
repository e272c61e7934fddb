package murmurate

import (
	"context"
	"net"

	"github.com/murmurate/murmurate/internal/node"
)

// Node is one member of a cluster, or a cluster of one. Its methods are safe for concurrent use.
type Node node.Node

func (n *Node) impl() *node.Node { return (*node.Node)(n) }

// Start starts a node and joins the cluster. It returns when the node knows who owns the keys:
// at once without Options.Join, within a second if a seed answers, and after three seconds if
// none does. The node then counts alone and keeps trying to join, so send it traffic only once
// [Node.Readiness] reports it ready. ctx bounds only the start.
//
// The error names every invalid option, an address that could not be listened on, or another
// node with the same name ([cluster.ErrDuplicate]).
func Start(ctx context.Context, o Options) (*Node, error) {
	started, err := node.Start(ctx, node.Options(o.withDefaults()))
	if err != nil {
		return nil, err
	}
	n := (*Node)(started)
	n.prepareLimits(&o)
	return n, nil
}

// ErrCountersLost is in the error of [Node.Close] and [Node.Serve] if the node could neither hand
// off nor save some of its counters. The last node of a cluster has nobody to hand off to, and
// does not report that.
var ErrCountersLost = node.ErrCountersLost

// Close hands the node's keys to the other members, finishes the calls in progress and leaves
// the cluster, all within ctx. Later calls return the first one's result. Checks fail with
// [ErrClosed] afterwards, so stop in this order: [Node.Drain], your server's Shutdown, Close.
// [Node.Serve] does that for you.
//
// The handoff goes on while it makes progress. If it does not finish in time, the node gives up
// its vote all the same, so that the others keep their majority, and Close returns an error. It
// reserves a fifth of the time until ctx's deadline for that, and at most 1 s; with
// Options.DataDir, a third and at most 5 s. The error matches [ErrCountersLost] if no remaining
// member is known to have the counters.
//
// With Options.DataDir, Close saves the counters that no other node has taken, and the
// next Start restores them. It reserves the last sixth of the time for that, and has more
// unless its peers are slow. If time runs out or the disk fails, the error
// matches [ErrCountersLost]; durable counters are safe. So do not pass a context that a
// signal has already canceled.
func (n *Node) Close(ctx context.Context) error { return n.impl().Close(ctx) }

// Drain takes the node out of the ring and hands its counters to the other members. The node is
// no longer ready, but still answers checks by forwarding them. Drain returns when the reachable
// members have the counters, or when ctx ends. The handoff then continues until Close.
//
// If the node has admitted requests from its share while owners were unreachable, it first waits
// up to 4 s for that usage to be charged.
func (n *Node) Drain(ctx context.Context) error { return n.impl().Drain(ctx) }

// Failed delivers an error if the node cannot continue, for example because another live node
// has its name. Otherwise it never delivers.
func (n *Node) Failed() <-chan error { return n.impl().Failed() }

// Name returns the node's name, which is unique in the cluster.
func (n *Node) Name() string { return n.impl().Name() }

// PeerAddr returns the address on which the node accepts forwarded checks, or nil with
// Options.Alone.
func (n *Node) PeerAddr() net.Addr { return n.impl().PeerAddr() }

// GossipAddr returns the address that other nodes can put in Options.Join, or nil with
// Options.Alone.
func (n *Node) GossipAddr() net.Addr { return n.impl().GossipAddr() }
