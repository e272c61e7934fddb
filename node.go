package murmurate

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/graceful"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/policy"
)

// Node is one member of a cluster, or a cluster of one. Its methods are safe for concurrent use.
type Node node.Node

var (
	_ httpapi.Node      = (*Node)(nil)
	_ httpapi.Overrides = (*Node)(nil)
)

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

// SetCertificates replaces the certificates that Options.TLS named: the node's own, its key, and
// the authorities of its peers, all in PEM. New peer connections use them, and open ones stay open.
//
// To change the authority, first add the new one to ca on every node, then replace the
// certificates, and then remove the old one from ca.
//
// It returns an error, and changes nothing, if the node was started without Options.TLS or the
// arguments are not a valid set. While the certificate in use is valid, it also refuses one that
// has expired, or that no authority in ca has issued.
func (n *Node) SetCertificates(cert, key, ca []byte) error {
	return n.impl().SetCertificates(cert, key, ca)
}

// Policies returns the policies in force.
func (n *Node) Policies() *policy.Set { return n.impl().Policies() }

// ClusterPolicies returns the policies of this node, followed by those that only other members have. Why,
// PeekTarget, the resets, the overrides and ListUsage work for all of them, but checks use only the node's own.
//
// It also returns the members that have other policies which it could not read.
// It asks no member if all have the same policies.
func (n *Node) ClusterPolicies(ctx context.Context) (*policy.Set, []policy.MissingMember) {
	return n.impl().ClusterPolicies(ctx)
}

// SetPolicies replaces all policies of this node, without a pause. Checks in progress finish under
// the old policies. A waiting caller uses the new ones at its next attempt.
//
// Usage is kept: a counter is identified by the names of its policy and limit (or
// limiter.Limit.Counter), the algorithm and the period. A higher count or burst gives room at once.
// Under a lower one, a bucket is at worst empty, and a window may deny until it ends. A limit that
// set lacks keeps its counters until they expire.
//
// Run-time overrides are kept too. One for a missing policy or limit has no effect until that returns.
//
// Other nodes keep their policies. A limit travels with the check, so until all nodes have the
// same set, they share a key's counter and each applies its own limit to it.
//
// SetPolicies returns an error, and changes nothing, if set is nil or has durable limits without
// Options.DataDir. The error matches [policy.ErrNewCounter] if set would give a new counter to a
// durable limit that is in use, as a rename does, unless its policy has the StartOver that the error
// gives. It matches [policy.ErrProtected] if set would lose any durable counts of a policy that has
// Protect now. [Start] refuses the same. To find out, the node may ask the other members, which takes
// a few seconds if some are silent.
func (n *Node) SetPolicies(set *policy.Set) error { return n.impl().SetPolicies(set) }

// Explain reports for each policy whether it applies to a request with Attributes, and how. It
// charges nothing. Keys appear as fingerprints.
func (n *Node) Explain(r policy.Request) []policy.Explanation {
	return n.impl().Engine().Explain(r)
}

// InlinePolicies lists the one-line limits, and other isolated inline limits, that recent checks at any member have
// declared. Their names work as policy names in PeekTarget, the resets and the overrides. It returns at most 1,000.
func (n *Node) InlinePolicies(ctx context.Context) []policy.Inline {
	return n.impl().InlinePolicies(ctx)
}

// OverrideSilences says for how long each one-line limit that has overrides has had no check. It returns
// nothing while a member does not answer.
func (n *Node) OverrideSilences(ctx context.Context) []policy.Silence {
	return n.impl().OverrideSilences(ctx)
}

// InlineDecisions returns how many checks of such limits this node has answered, by the limit's name and
// then by "allowed", "denied" or "error". Names beyond 500 are counted under "(other)".
func (n *Node) InlineDecisions() map[string]map[string]uint64 { return n.impl().InlineDecisions() }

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
