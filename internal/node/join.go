package node

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/limiter"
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
		Cluster:     o.clusterHash(n.identity),
		Version:     o.Version,
	}
	if err := n.startOverrides(); err != nil {
		return err
	}
	last, err := n.data.LastCluster()
	if err != nil {
		return err
	}
	change, err := n.compareSettings(last.Settings)
	if err != nil {
		return err
	}
	places, err := n.data.RestoreMembers(store.Hashes{Current: self.Cluster, Recorded: recordedHash(last.Settings)})
	if err != nil {
		return err
	}
	placement := newLazyPlacement()
	if err := n.listenForPeers(listener, self, placement, tlsConfig); err != nil {
		return err
	}
	n.peerPort = listener
	if n.Sealed() {
		n.closePeerPort()
	}
	gossip, err := o.listenGossip()
	if err != nil {
		return err
	}
	// A node without a data directory can take the client role at any time.
	isClient := make(chan struct{}, 1)
	follow := func(v *cluster.View) {
		n.driver.Follow(v)
		n.guard.Wake()
		if v.Role == cluster.RoleClient {
			cluster.Signal(isClient)
		}
	}
	var sessions sync.WaitGroup
	n.onClose("sessions", func(ctx context.Context) error { return waitFor(ctx, &sessions) })
	n.onClose("custody", func(context.Context) error { n.driver.Close(); return nil })
	n.members, err = membership.Start(ctx, membership.Options{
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
		ConfigDigest:  announcedDigest(n.Policies()),
		Notes:         n.exchangeNotes,
		Connect:       n.connect(self, placement, n.overrides, tlsConfig, &sessions, o.Role == cluster.RoleClient),
		Follow:        follow,
		Settled:       n.driver.Settled,
		HasMirror:     n.driver.HasMirror,
		AwaitsSeeds:   n.driver.AwaitsSeeds,
		Missing:       n.driver.Missing,
		Resolve:       membership.LookUpFrom(ctx),
		Trouble:       n.driver.Trouble,
		Keeps:         n.driver.Keeps,
		Original:      n.driver.Original,
		EvictAfter:    o.EvictAfter,
		Logger:        o.Logger,
		Transport:     gossip,
		Placement:     places,
		Save:          n.data.PlacementSaver(),
		Known:         last.Members,
		SaveKnown:     n.data.MembersSaver(),
		Change:        change,

		PreviousRelease:    n.spellings.SetAsWritten,
		SecondaryGossipKey: secondaryKey,
		Sealed:             n.Sealed(),
	})
	if err != nil {
		return errors.Join(err, shutDown(gossip))
	}
	n.view = n.members.View
	placement.Set(n.members)
	// The sessions for calls to clients carry no overrides, because each client polls the owners for those.
	// They carry no messages of the driver either, so they would not notice a client that is too old.
	n.startCalls(n.connect(self, placement, nil, tlsConfig, &sessions, true))
	n.onClose("membership", n.members.Leave)
	n.teardown = append(n.teardown, release{name: "vote", end: n.driver.Resign, resigns: true})
	n.onClose("counters", n.Drain)
	n.onClose("polling of owners", pollOwners(isClient, n.view, n.queue.Meter(), n.overridesChanged))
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

// seedPatience is how long a new cluster expects that a seed which has not answered belongs to an older one.
const seedPatience = 24 * time.Hour

// mayMissCluster reports whether this node's cluster may have been started only because a seed was down.
func (n *Node) mayMissCluster() bool {
	return n.members != nil && n.members.MissesSeed() && n.driver.FoundedWithin(seedPatience)
}

// ownVoteWithin bounds the wait for the disk in awaitOwnVote.
const ownVoteWithin = 2 * time.Second

// awaitOwnVote lets the only member of a cluster resume from its data directory, which
// takes a few writes. Its first checks would otherwise get only a share.
func (n *Node) awaitOwnVote(ctx context.Context) {
	if v := n.view(); len(v.Announced()) == 1 && len(v.Peers()) == 0 && n.options.Role != cluster.RoleClient {
		ctx, cancel := context.WithTimeout(ctx, ownVoteWithin)
		defer cancel()
		_ = n.driver.Settle(ctx) // readiness reports what is missing
	}
}

// listenForPeers starts the peer server. It accepts connections once placement is set.
func (n *Node) listenForPeers(listener net.Listener, self transport.Identity, placement *lazyPlacement, tlsConfig *tls.Config) error {
	peers, err := transport.Listen(transport.ServerOptions{
		Listener:  listener,
		Self:      self,
		Handler:   peerHandler{Meter: n.queue.Meter(), Owner: n.owner, Table: n.tables.Owned, Runner: n.runner},
		Prefetch:  n.owner.Prefetch,
		Parcels:   n.calls.Intercept(n.driver),
		IsTooOld:  replication.IsTooOld,
		Placement: placement,
		Feed:      n.overrides,
		TLS:       tlsConfig,
		Logger:    n.options.Logger,
	})
	if err != nil {
		return err
	}
	n.peers = peers
	closing := make(chan struct{})
	served := make(chan error, 1)
	go func() {
		select {
		case <-placement.Known():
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

// maxHandshakes is how many new or slow peers a node connects to at once.
const maxHandshakes = 3

// connect returns the function that opens a session to a member. open counts the sessions
// until they have ended. feed may be nil. With onDemand they send no heartbeats while idle.
func (n *Node) connect(self transport.Identity, placement *lazyPlacement, feed transport.Feed, tlsConfig *tls.Config, open *sync.WaitGroup, onDemand bool) cluster.Connect {
	dial := n.options.dialPeer()
	handshakes := make(chan struct{}, maxHandshakes)
	var start func(transport.ClientOptions) cluster.Peer
	start = func(o transport.ClientOptions) cluster.Peer {
		client := transport.Dial(o)
		open.Go(func() { <-client.Done() })
		idle := o
		idle.OnDemand = true
		idle.Feed = nil
		idle.Logger = nil
		return &session{client: client, idle: func() cluster.Peer { return start(idle) }}
	}
	return func(m cluster.Member) cluster.Peer {
		options := transport.ClientOptions{
			Address:     m.Address,
			Peer:        m.ID,
			Self:        self,
			Placement:   placement,
			Feed:        feed,
			OnDemand:    onDemand,
			Timeout:     n.driver.Timeout,
			Patience:    limiter.PeerPatience(n.options.Deadline),
			TLS:         tlsConfig,
			DialContext: dial,
			Handshakes:  handshakes,
			Logger:      n.options.Logger,

			PeerIncarnation: m.Incarnation,
		}
		if m.Incarnation == 0 {
			// Gossip does not vouch for this address, so a node of another cluster may answer.
			options.Placement = noPlacement{self.Cluster}
			options.Feed = nil
		}
		return start(options)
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
