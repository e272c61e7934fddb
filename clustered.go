package murmurate

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/peering"
	"github.com/murmurate/murmurate/internal/node/policydigest"
	"github.com/murmurate/murmurate/transport"
)

// startClustered opens the peer port, joins the gossip, and serves peers.
func (n *Node) startClustered(ctx context.Context) error {
	o := &n.options
	tlsConfig, err := n.peerTLS()
	if err != nil {
		return err
	}
	gossipKey, secondaryKey, err := o.gossipKeys()
	if err != nil {
		return err
	}
	listener, err := o.listenPeer(ctx)
	if err != nil {
		return err
	}
	n.onClose("peer listener", func(context.Context) error {
		if n.peers != nil {
			return nil // the server has closed it
		}
		return listener.Close()
	})
	if o.Name == "" {
		o.Name = o.defaultName(listener.Addr())
	}
	self := transport.Identity{
		ID:          o.Name,
		Incarnation: uint64(time.Now().UnixNano()),
		Cluster:     o.shared(n.identity),
		Version:     o.Version,
	}
	if err := n.startOverrides(); err != nil {
		return err
	}
	if err := n.checkIdentity(); err != nil {
		return err
	}
	places, err := n.data.LastPlacement(self.Cluster)
	if err != nil {
		return err
	}
	known := peering.NewPlacement()
	if err := n.listenForPeers(listener, self, known, tlsConfig); err != nil {
		return err
	}
	gossip, err := o.listenGossip()
	if err != nil {
		return err
	}
	var sessions sync.WaitGroup
	n.onClose("sessions", func(ctx context.Context) error { return waitFor(ctx, &sessions) })
	n.onClose("custody", func(context.Context) error { n.custody.Close(); return nil })
	n.members, err = cluster.StartMembership(ctx, cluster.MembershipOptions{
		ID:            o.Name,
		Incarnation:   self.Incarnation,
		Role:          o.Role,
		Version:       o.Version,
		GossipAddress: o.Gossip,
		PeerAddress:   o.advertised(listener.Addr()),
		Advertise:     o.Advertise,
		Join:          o.Join,
		Label:         o.Label,
		GossipKey:     gossipKey,
		Shared:        self.Cluster,
		ConfigDigest:  policydigest.Of(o.Policies),
		Connect:       n.connect(self, known, tlsConfig, &sessions, o.Role == cluster.RoleClient),
		Follow:        n.custody.Follow,
		Settled:       n.custody.Settled,
		Trouble:       n.custody.Trouble,
		Keeps:         n.custody.Keeps,
		EvictAfter:    o.EvictAfter,
		Logger:        o.Logger,
		Transport:     gossip,
		Placement:     places,
		Save:          n.data.PlacementSaver(),

		SecondaryGossipKey: secondaryKey,
	})
	if err != nil {
		return errors.Join(err, shutDown(gossip))
	}
	n.view = n.members.View
	known.Set(n.members)
	n.startCalls(n.connect(self, known, tlsConfig, &sessions, true))
	n.onClose("membership", n.members.Leave)
	n.teardown = append(n.teardown, release{name: "vote", end: n.custody.Resign, resigns: true})
	n.onClose("counters", n.Drain)
	if o.Role == cluster.RoleClient {
		n.onClose("questions for news", peering.Poll(n.view, n.news))
	}
	select {
	case <-n.members.OwnersKnown():
		n.awaitOwnVote(ctx)
		return n.checkClusterIdentity()
	case err := <-n.members.Failed():
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ownVoteWithin bounds the wait for the disk in awaitOwnVote.
const ownVoteWithin = 2 * time.Second

// awaitOwnVote lets the only member of a cluster resume from its data directory, which
// takes a few writes. Its first checks would otherwise get only a share.
func (n *Node) awaitOwnVote(ctx context.Context) {
	if v := n.view(); len(v.Ring.Members()) == 1 && len(v.Peers()) == 0 && n.options.Role != cluster.RoleClient {
		ctx, cancel := context.WithTimeout(ctx, ownVoteWithin)
		defer cancel()
		_ = n.custody.Settle(ctx) // readiness reports what is missing
	}
}

// listenForPeers answers peers from the moment that the placement is known
// until the node closes.
func (n *Node) listenForPeers(listener net.Listener, self transport.Identity, known *peering.Placement, tlsConfig *tls.Config) error {
	peers, err := transport.Listen(transport.ServerOptions{
		Listener:  listener,
		Self:      self,
		Handler:   peering.Handler{Owner: n.owner, Table: n.tables.Owned},
		Prefetch:  n.owner.Prefetch,
		Parcels:   n.calls.Intercept(n.custody),
		Placement: known,
		Feed:      n.overrides,
		TLS:       tlsConfig,
		Logger:    n.options.Logger,
	})
	if err != nil {
		return err
	}
	n.peers = peers
	closing, served := make(chan struct{}), make(chan error, 1)
	go func() {
		select {
		case <-known.Known():
			served <- peers.Serve()
		case <-closing:
			served <- nil
		}
	}()
	n.onClose("peer port", func(ctx context.Context) error {
		close(closing)
		return errors.Join(peers.Close(ctx), <-served)
	})
	return nil
}

// connect opens the sessions of this node, which open counts until they have
// let go of everything. With onDemand they send no heartbeats while idle.
func (n *Node) connect(self transport.Identity, known *peering.Placement, tlsConfig *tls.Config, open *sync.WaitGroup, onDemand bool) cluster.Connect {
	dial := n.options.dialPeer()
	return func(m cluster.Member) cluster.Peer {
		client := transport.Dial(transport.ClientOptions{
			Address:     m.Address,
			Peer:        m.ID,
			Self:        self,
			Placement:   known,
			Feed:        n.overrides,
			OnDemand:    onDemand,
			Timeout:     n.custody.Timeout,
			Patience:    latecall.Patience(n.options.Deadline),
			TLS:         tlsConfig,
			DialContext: dial,
			Logger:      n.options.Logger,
		})
		open.Go(func() { <-client.Done() })
		return peering.NewPeer(client)
	}
}

// waitFor waits until running is done, or returns ctx's error.
func waitFor(ctx context.Context, running *sync.WaitGroup) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		running.Wait()
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// standby returns nil if counters are not replicated.
func (n *Node) standby() *cluster.StandbyOptions {
	if n.options.NoStandby {
		return nil
	}
	return &cluster.StandbyOptions{Copies: n.tables.Replicas}
}

// startReconciling sends pending usage and refunds to the owners in the background.
func (n *Node) startReconciling() {
	quiet := cluster.NewRouter(cluster.RouterOptions{View: n.view, Owner: n.owner, Deadline: n.options.Deadline})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.share.Pay(ctx, quiet)
	}()
	n.onClose("reconciliation", func(closing context.Context) error {
		n.awaitReconciled(closing)
		cancel()
		<-ended
		return nil
	})
}

// awaitReconciled waits, the first time, until no usage is pending.
func (n *Node) awaitReconciled(ctx context.Context) {
	if n.custody != nil && n.reconciled.CompareAndSwap(false, true) {
		n.custody.Repay(ctx)
	}
}

// startDurableShare opens the node's share of durable limits, which needs a data directory.
func (n *Node) startDurableShare() (err error) {
	store := n.data.Share()
	if n.options.Alone || store == nil {
		return nil
	}
	quiet := cluster.NewRouter(cluster.RouterOptions{View: n.view, Owner: n.owner, Deadline: n.options.Deadline})
	n.durableShare, err = durableshare.Open(durableshare.Options{Store: store, Clock: n.clock, View: n.view, Owner: n.owner, Router: quiet, Rest: n.share})
	if err != nil {
		return fmt.Errorf("data directory %s: %w", n.options.DataDir, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.durableShare.Reconcile(ctx) })
	n.onClose("share of durable limits", func(closing context.Context) error {
		cancel()
		running.Wait()
		closing, stop := context.WithTimeout(closing, lastFlushWithin)
		defer stop()
		if n.durableShare.Flush(closing); n.durableShare.Pending() > 0 {
			n.options.Logger.Warn("leaving with pending usage of durable limits; it is charged when a node next starts with this data directory")
		}
		return nil
	})
	return nil
}

// lastFlushWithin bounds how long a leaving node charges the pending usage of durable limits.
const lastFlushWithin = time.Second
