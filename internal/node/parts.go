package node

import (
	"net"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/node/lease"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/internal/waiter"
	"github.com/murmurate/murmurate/transport"
)

// Engine returns the part that decides checks.
func (n *Node) Engine() *decide.Engine { return n.engine }

// Leases returns the part that acquires and renews concurrency leases.
func (n *Node) Leases() *lease.Keeper { return n.leases }

// Waits returns the queue of callers that wait for admission.
func (n *Node) Waits() *waiter.Scheduler { return n.waits }

// Calls returns the part that sends requests to other members, and answers theirs.
func (n *Node) Calls() *peercall.Exchange { return n.calls }

// View returns the current view of the cluster. It must not be called before the node has joined.
func (n *Node) View() *cluster.View { return n.view() }

// Name returns the node's name.
func (n *Node) Name() string { return n.options.Name }

// PeerAddr returns the address of the peer listener, or nil when Alone.
func (n *Node) PeerAddr() net.Addr {
	if n.peers == nil {
		return nil
	}
	return n.peers.Addr()
}

// GossipAddr returns the advertised gossip address, or nil when Alone.
func (n *Node) GossipAddr() net.Addr {
	if n.members == nil {
		return nil
	}
	return net.TCPAddrFromAddrPort(n.members.GossipAddress())
}

// Parts are the components of a node that only tests use directly. Those that it lacks are nil.
type Parts struct {
	Identity  cluster.Identity
	Members   *membership.Membership
	Driver    *replication.Driver
	Router    *route.Router
	Overrides *overrides.Overrides
	Peers     *transport.Server
	Entries   ledger.Directory
	Ledger    *ledger.Runner
}

// Parts returns the node's components, for tests.
func (n *Node) Parts() Parts {
	return Parts{
		Identity: n.identity, Members: n.members, Driver: n.driver, Router: n.router,
		Overrides: n.overrides, Peers: n.peers, Entries: n.data.Entries(), Ledger: n.ledger,
	}
}
