package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/timing/tick"
	"github.com/murmurate/murmurate/ring"
)

// Membership tracks the members of the cluster and keeps this node in it. It is safe for
// concurrent use.
type Membership struct {
	o         Options
	log       *slog.Logger
	addresses addresses
	table     *gossipTable
	seeds     *seeds
	refused   *throttle
	sealed    atomic.Bool // see Seal
	lastOld   atomic.Pointer[oldNode]
	gossip    *memberlist.Memberlist
	keyring   *memberlist.Keyring
	transport memberlist.Transport
	failed    chan error
	// seedsTried is set after the first round of rejoinLoop, and seedAnswered once a seed has answered.
	seedsTried, seedAnswered atomic.Bool
	// seedExchanged is like seedAnswered, but is also set if the answer may have been this node's own.
	seedExchanged atomic.Bool
	// ownersKnown is closed, once, by noteOwnersLocked.
	ownersKnown chan struct{}
	ownersOnce  sync.Once

	// cancel stops the goroutines in running.
	cancel  context.CancelFunc
	running sync.WaitGroup
	// closeMu guards closed. Once closed is set, no goroutine may be started and memberlist's
	// Leave must not be called, because it would panic.
	closeMu chanMutex
	closed  bool
	// metaChanged signals that this node's meta must be gossiped. Its capacity is 1.
	metaChanged chan struct{}
	// placementChanged signals that the placement must be pushed to other owners. Its capacity
	// is 1.
	placementChanged chan struct{}
	// unsaved signals that the placement must be saved. Its capacity is 1.
	unsaved chan struct{}
	// announceMu keeps updates of the meta in order.
	announceMu chanMutex
	leaveOnce  sync.Once
	leaveErr   error

	view     atomic.Pointer[cluster.View]
	settings *cluster.Settings
	// published equals placement. Sessions read it without mu, or all of them would fall silent
	// while a ring is built.
	published atomic.Pointer[placement]
	// waiting holds the entries of the calls of Merge that wait for mu.
	waiting entryQueue
	// core is the ownership core, or nil until one is attached.
	core atomic.Pointer[cluster.Core]
	// assigned is the ring of the core's configuration, or nil.
	assigned atomic.Pointer[ring.Ring]
	// wantedRole is the role that the core has asked for, until this node takes it.
	wantedRole atomic.Pointer[cluster.Role]
	// rings are the fixed rings with no member and with only this node.
	rings struct{ empty, lone *ring.Ring }

	// mu guards the fields below. memberlist is never called while it is held.
	mu        sync.Mutex
	self      cluster.Member
	placement placement
	ring      *ring.Ring
	sessions  sessions
	progress  progress
	conflict  nameConflict
	absences  absences
	outages   outages
	known     knownOwners
	trial     *trial // nil unless Options.Change waits for a peer to accept it
	config    uint64 // see Options.ConfigDigest
	note      string // see Options.Notes
	// leftBehind is the stored placement, if this node's previous run left its cluster in good order.
	leftBehind placement
	// outside is set while the core of this node is in no cluster, unless the node started as a client.
	outside bool
	// seedsPending is View.SeedsPending.
	seedsPending bool
	// searches holds the running searches, by gossip address.
	searches map[string]search
	// balancers says which entries of Options.Join were load balancers at their last exchange.
	balancers map[string]bool
	// built holds the inputs of the current View.
	built viewParts
}

// viewParts are the inputs of a View. A new View is built when they change.
type viewParts struct {
	role      cluster.Role
	ring      *ring.Ring
	placement *ring.Ring
	epoch     uint64
	sessions  int
	clients   int
	yielded   bool
	awaits    bool
	pending   bool
	ended     bool
}

// Start listens for gossip and joins the cluster in the background. A node without seeds forms
// a cluster of one immediately. A node whose seeds are unreachable does so after three
// seconds, and keeps trying to join; [Membership.Readiness] says whether it still expects peers.
//
// An error names the setting that caused it, and wraps a *net.OpError if a port cannot be
// bound. Later failures are reported by [Membership.Failed]. ctx bounds only the start; the
// caller ends the membership with Leave or Close.
func Start(ctx context.Context, o Options) (*Membership, error) {
	evictAfterSet := o.EvictAfter
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	a, err := checkAddresses(&o)
	if err != nil {
		return nil, err
	}
	if o.Incarnation == 0 {
		o.Incarnation = uint64(time.Now().UnixNano())
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	transport := o.Transport
	if transport == nil {
		transport, a, err = listenGossip(running, &o, a)
		if err != nil {
			cancel()
			return nil, err
		}
	}
	m, err := newMembership(&o, a, evictAfterSet, cancel)
	if err == nil {
		m.settings.MemberID = token.MemberID(ctx)
		err = m.startGossip(transport)
	}
	if err != nil {
		cancel()
		return nil, errors.Join(err, transport.Shutdown())
	}
	m.restorePlacement(o.Placement)
	m.activateIfSeedless()
	m.spawn(func() { m.run(running) })
	m.spawn(func() { m.saveLoop(running) })
	m.spawn(func() { m.announceLoop(running) })
	m.spawn(func() { m.rejoinLoop(running) })
	m.spawn(func() { m.relayLoop(running) })
	return m, nil
}

// spawn runs f in a goroutine that Close waits for. It returns false without running f if the
// membership is closed.
func (m *Membership) spawn(f func()) bool {
	m.closeMu.Lock()
	defer m.closeMu.Unlock()
	if !m.closed {
		m.running.Go(f)
	}
	return !m.closed
}

func newMembership(o *Options, a addresses, evictAfterSet time.Duration, cancel context.CancelFunc) (*Membership, error) {
	empty, err := ring.Build(nil)
	if err != nil {
		return nil, err
	}
	lone, err := ring.Build([]string{o.ID})
	if err != nil {
		return nil, err
	}
	m := &Membership{
		o:                *o,
		log:              o.Logger,
		addresses:        a,
		cancel:           cancel,
		table:            newGossipTable(bootName(o.ID, o.Join)),
		seeds:            newSeeds(o, a.advertise),
		refused:          newThrottle(),
		failed:           make(chan error, 1),
		ownersKnown:      make(chan struct{}),
		closeMu:          newChanMutex(),
		announceMu:       newChanMutex(),
		metaChanged:      make(chan struct{}, 1),
		placementChanged: make(chan struct{}, 1),
		unsaved:          make(chan struct{}, 1),
		self: cluster.Member{
			ID: o.ID, Incarnation: o.Incarnation, Address: o.PeerAddress,
			Role: o.Role, State: cluster.StateJoining, Version: o.Version,
		},
		ring:     empty,
		config:   o.ConfigDigest,
		note:     o.Notes(nil),
		outages:  outages{byID: make(map[string]*contact)},
		sessions: sessions{connect: o.Connect, byID: make(map[string]*session)},
		progress: progress{started: time.Now()},
		conflict: nameConflict{dead: make(map[string]bool)},
		searches: make(map[string]search),
		known:    restoreKnown(o.Known, o.Join),

		balancers:    make(map[string]bool),
		seedsPending: len(o.Join) > 0,
	}
	if o.Change != nil {
		m.trial = &trial{rejecters: make(map[string]bool)}
	}
	m.settings = &cluster.Settings{
		Shared: o.Shared, EvictAfter: evictAfterSet, Address: o.PeerAddress, Connect: o.Connect,
		Attach:        func(c cluster.Core) { m.core.Store(&c) },
		Assign:        m.assign,
		SetRole:       m.setRole,
		AnswersGossip: m.answersGossip,
	}
	m.rings.empty = empty
	m.rings.lone = lone
	m.mu.Lock()
	defer m.mu.Unlock()
	m.published.Store(new(placement))
	m.buildViewLocked(nil)
	m.noteOutsideLocked()
	return m, nil
}

// startGossip starts memberlist on transport.
func (m *Membership) startGossip(transport memberlist.Transport) error {
	addressed := newRecipientTransport(transport, m.table.self, m.mustBeFound)
	config := gossipConfig(&m.o, m.table.self, m.addresses, addressed)
	config.Logger = newGossipLogger(m.o.Logger, &m.sealed)
	m.keyring = config.Keyring
	if m.o.Sealed {
		m.Seal()
	}
	d := delegate{m}
	config.Delegate = d
	config.Alive = d
	config.Merge = d
	config.Events = m.table

	// memberlist counts its intervals from now, so it then gossips on the ticks.
	time.Sleep(tick.Until(tick.Length))
	gossip, err := memberlist.Create(config)
	if err != nil {
		return fmt.Errorf("start gossip on %s: %w", m.addresses.bind, err)
	}
	m.gossip = gossip
	m.transport = transport
	addressed.start()
	return nil
}

// View returns the current view of the cluster, which is never nil.
func (m *Membership) View() *cluster.View { return m.view.Load() }

// Digest returns a hash of the placement. Nodes with equal digests know the same incarnations
// of the same owners.
func (m *Membership) Digest() uint64 { return m.View().Epoch }

// GossipAddress returns the address at which other nodes reach this node's gossip.
func (m *Membership) GossipAddress() netip.AddrPort { return m.addresses.advertise }

// Failed returns a channel that receives at most one error, the reason why this node cannot
// stay in the cluster ([cluster.ErrDuplicate]). The node then serves no keys and should be closed.
func (m *Membership) Failed() <-chan error { return m.failed }

// meta returns this node's encoded gossip metadata.
func (m *Membership) meta() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := meta{protocols: [2]uint8{protocolMin, protocolMax}, shared: m.o.Shared, config: m.config, note: m.note, outside: m.outside, Member: m.self}
	return self.encode()
}
