package cluster

import (
	"context"
	"net"

	"github.com/hashicorp/memberlist"
)

// GossipTransport carries the packets and streams of gossip; see [Network]. It serves one
// node, which shuts it down.
type GossipTransport = memberlist.Transport

// Network replaces the machine's network for a node. Applications do not need one: it is for
// tests, such as those of package testcluster, that run a cluster in memory and inject faults.
// Its methods must be safe for concurrent use.
type Network interface {
	// ListenGossip listens for membership traffic at addr, which is murmurate.Options.Gossip. The node
	// may shut the transport down more than once.
	ListenGossip(addr string) (GossipTransport, error)
	// ListenPeer listens for other nodes at addr, which is murmurate.Options.Peer. The node advertises
	// the listener's address. ctx bounds only the call, not the listener.
	ListenPeer(ctx context.Context, addr string) (net.Listener, error)
	// DialPeer connects to the peer port of another node, like net.Dialer.DialContext.
	// network is "tcp".
	DialPeer(ctx context.Context, network, addr string) (net.Conn, error)
}

// TLSFiles names the PEM files of the peer certificates. Set all three or none.
type TLSFiles struct{ Cert, Key, CA string }
