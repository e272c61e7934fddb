package node

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/internal/base/jitter"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/node/backup"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/node/denials"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/guard"
	"github.com/murmurate/murmurate/internal/node/inlinelist"
	"github.com/murmurate/murmurate/internal/node/intent"
	"github.com/murmurate/murmurate/internal/node/lease"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/internal/node/peerpolicies"
	"github.com/murmurate/murmurate/internal/node/usage"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/internal/waiter"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/transport"
)

// Node is one member of a cluster, or a cluster of one. Its methods are safe
// for concurrent use.
type Node struct {
	options  Options
	policies atomic.Pointer[policy.Set] // in force; never nil
	setMu    sync.Mutex                 // serializes SetPolicies
	settings []diff.Setting             // of the configuration file, or nil; setMu guards them
	guard    *guard.Guard               // judges the policies and settings
	known    *peerpolicies.Finder       // adds the policies that only other members have
	identity cluster.Identity
	clock    *cluster.Clock
	data     *store.Dir
	saved    *store.Dir // for the snapshot and the overrides: data, or else a state directory
	tables   *tables
	ledger   *ledger.Runner
	layout   *decide.KeyLayout
	// spellings says whether the spellings of a key may have separate counts.
	spellings *decide.Spellings
	// quotasInMemory is set by [WithQuotasInMemory].
	quotasInMemory bool

	view    func() *cluster.View
	driver  *replication.Driver // runs the ownership protocol; nil when Alone
	owner   *replication.Owner
	router  *route.Router
	share   *share.Share
	hotKeys *hotkey.Cache          // nil if both caches are off
	peers   *transport.Server      // nil when Alone
	members *membership.Membership // nil when Alone
	// peerPort is the listener of peers.
	peerPort net.Listener
	// durableShare also keeps the voids of durable checks, so every node has one.
	durableShare *durableshare.Share
	// certificates is nil without Options.TLS.
	certificates *transport.Certificates

	overrides        *overrides.Overrides
	index            *overrideindex.Index
	inline           inlinelist.List
	overridesChanged chan struct{} // signals that an override was set or removed here

	calls   *peercall.Exchange
	backups backup.Service
	usage   *usage.Service
	history *denials.History
	// limitScope is shared by the one-line limits that count on this node.
	limitScope *routescope.Scope
	// serverFindings is nil unless SetServerFindings was called.
	serverFindings atomic.Pointer[func() []doctor.Finding]

	queue  *overload.Queue
	engine *decide.Engine
	runner keyspace.Runner // nil unless the Redis listener is linked
	leases *lease.Keeper
	waits  *waiter.Scheduler

	failed     chan error    // nil when Alone
	suspended  atomic.Bool   // the guard has not accepted the policies with which the node runs
	sealed     atomic.Bool   // see Seal
	closes     atomic.Bool   // Close has been called
	reconciled atomic.Bool   // awaitReconciled has run
	closing    chan struct{} // closed when Close begins
	stopped    atomic.Bool   // set when calls are refused, before the counters are saved
	ended      chan struct{} // closed when Close is done
	closed     error         // what Close returns, once ended
	teardown   []release     // run in reverse order
}

// LimitScope returns what the one-line limits of this node have in common. It is for package httpapi.
func (n *Node) LimitScope() *routescope.Scope { return n.limitScope }

// Start starts a node and joins the cluster. It returns once the owners of keys are known.
func Start(ctx context.Context, o Options) (*Node, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	if keepsQuotasInMemory(ctx) {
		o.Policies = o.Policies.WithQuotasInMemory()
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	if err := o.resolveAdvertise(ctx); err != nil {
		return nil, err
	}
	n := newNode(o)
	n.quotasInMemory = keepsQuotasInMemory(ctx)
	n.settings, _ = ctx.Value(settingsKey{}).([]diff.Setting)
	n.sealed.Store(ctx.Value(sealedKey{}) != nil)
	if err := n.start(ctx); err != nil {
		// The start may have consumed saved counters. They are saved again even if ctx has ended.
		saving, cancel := context.WithTimeout(context.WithoutCancel(ctx), resaveWithin)
		defer cancel()
		leaving, cancelLeaving := context.WithTimeout(ctx, leaveWithin)
		defer cancelLeaving()
		_ = n.close(leaving, saving, n.reservesFor(leaving)) // err is the one to report
		return nil, err
	}
	return n, nil
}

// leaveWithin bounds how long a start that fails after the join spends leaving the cluster again.
const leaveWithin = 15 * time.Second

// newNode returns a node that has not started. o has its defaults, and is valid.
func newNode(o Options) *Node {
	n := &Node{
		options: o, clock: cluster.NewClockFrom(o.WallClock), calls: peercall.New(), history: denials.New(),
		overridesChanged: make(chan struct{}, 1), closing: make(chan struct{}), ended: make(chan struct{}),
		limitScope: routescope.New(),
	}
	n.policies.Store(o.Policies)
	n.options.Policies = nil // or the first set would stay in memory after SetPolicies
	n.known = n.newPolicyFinder()
	n.calls.Handle(peerpolicies.Service, n.known.Serve)
	n.calls.Handle(backup.ServiceName, n.backups.Handle)
	n.calls.Handle(inlinelist.Service, n.inline.Serve)
	n.calls.Handle(inlinelist.UseService, n.inline.ServeUse)
	n.calls.Handle(denials.Service, n.history.Serve)
	if keyspace.NewRunner != nil {
		n.runner = keyspace.NewRunner()
	}
	return n
}

func (n *Node) start(ctx context.Context) (err error) {
	identity, tokens, err := n.options.identity()
	if err != nil {
		return err
	}
	n.identity = identity
	o := &n.options
	events := n.newEvents()
	n.queue = n.startQueue()
	if err := n.startCounters(jitter.Seed(token.MemberID(ctx))); err != nil {
		return err
	}
	if n.options.Alone {
		err = n.startAlone()
	} else {
		err = n.startClustered(ctx)
	}
	if err != nil {
		return err
	}
	if err := n.guard.Start(ctx, n.proposal(n.Policies())); err != nil {
		return err
	}
	n.startReconciling()
	n.startSaving()
	n.startEvents(events)
	reports := n.newReporter()
	counts, top := reports.recorders()
	n.engine = decide.New(decide.Options{
		Name: o.Name, Policies: &n.policies, Overrides: n.index, Identity: n.identity, Tokens: tokens, KeyLayout: n.layout,
		View: n.view, Clock: n.clock, Router: n.router, Share: n.share, MaxDebt: o.MaxDebt, Closed: &n.stopped,
		Queue: n.queue, DurableShare: n.durableShare, Runner: n.runner, Events: events, Observer: o.Observer, Logger: o.Logger,
		Inline: &n.inline, SetWith: n.setWithCounters, Known: n.known.Latest, History: n.history, Activity: counts, TopKeys: top,
		Gate:          n.guard.Gate(),
		Spellings:     n.spellings,
		NoDeniedCache: o.NoDeniedCache,
	})
	n.leases = lease.Start(o.Name, n.engine, n.share, tokens)
	n.waits = &waiter.Scheduler{Checker: n.engine, Leases: n.leases, Closing: n.closing, Closed: decide.ErrClosed}
	n.onClose("leases", n.leases.Close)
	n.onClose("settlements", n.engine.Close) // while there are still sessions
	n.backups.Start(backup.Node{
		Name: o.Name, Release: o.Version, DataDir: o.DataDir, Identity: n.identity, Clock: n.clock, View: n.view,
		Calls: n.calls, Policies: n.clusterPolicies, Owner: n.owner, Overrides: n.overrides, Index: n.index, ErrClosed: decide.ErrClosed,
	})
	n.onClose("backups", n.backups.Close)
	n.startUsage()
	n.inline.Sweep(time.Now()) // from now on, the list has every check
	floods := &floodLog{node: n}
	skews := newSkewLog(n)
	n.onClose("sweeper", n.tables.Sweep(n.clock, n.ledger, n.index, func() {
		floods.report()
		skews.report()
		n.history.Sweep(time.Now())
		n.inline.Sweep(time.Now())
	}))
	n.watchForTwoOwners()
	n.watchForFailure()

	// Peers have been calling since the join. These services read the whole node, so they come last.
	reports.start()
	n.calls.Handle(doctorService, n.serveDoctor)
	return nil
}

// startCounters opens the data directory, restores the counter tables from it, and
// makes the parts that decide calls from them.
func (n *Node) startCounters(seed jitter.Seed) (err error) {
	o := &n.options
	n.data, err = store.OpenDir(o.DataDir, n.clock, o.Logger)
	if err != nil {
		return err
	}
	if err := n.checkExampleIdentity(); err != nil { // before the directory adopts the key
		return err
	}
	if err := n.data.CheckIdentity(n.storedKey()); err != nil {
		return err
	}
	sizes := tableOptions{
		MaxKeys: o.MaxKeys, MaxDebt: o.MaxDebt, Clustered: !o.Alone, Replicated: !o.Alone && !o.NoStandby, Logger: o.Logger,
	}
	sizes.DataDir = o.DataDir != ""
	sizes.Stored = n.data.Stored()
	n.tables = newTables(sizes)
	n.tables.ReserveFor(n.Policies())
	n.calls.Handle(purgeService, n.servePurge)
	n.ledger, err = n.data.StartLedger(ledger.Options{
		Table: n.tables.Owned, Replicas: n.tables.Replicas, Alone: o.Alone, Retention: usage.Retention(n.Policies()),
	}, n.clock)
	if err != nil {
		return err
	}
	if err := n.openGuard(); err != nil { // before the snapshot is consumed
		return err
	}
	n.saved = n.openSaved()
	restored := n.saved.LoadSnapshot(n.tables.Owned, n.tables.MaxKeys, n.identity.Check())
	if !o.Alone {
		n.driver = replication.New(replication.Options{
			Table: n.tables.Owned, Replicas: n.tables.Replicas, Clock: n.clock, Ledger: n.ledger, Zone: o.Zone, Logger: o.Logger,
			Meter: n.queue.Meter(),
			Enter: n.enterCluster,

			SavesTable: n.keepsState(),
		})
		n.driver.Remains(restored)
	}
	n.clock.Attach(n.tables.Shares)
	n.share = share.NewShare(n.tables.Shares, n.clock, n.View)
	if !o.Alone && (!o.NoTokenLeases || !o.NoDeniedCache) {
		n.hotKeys = hotkey.New(hotkey.Options{NoLoans: o.NoTokenLeases, NoDenials: o.NoDeniedCache, Jitter: seed})
	}
	n.owner = replication.NewOwner(replication.OwnerOptions{
		Table: n.tables.Owned, Clock: n.clock, Driver: n.driver, Ledger: n.ledger, Share: n.share, Hot: n.hotKeys,
	})
	n.owner.SetDeadline(o.Deadline)
	n.router = n.newRouter(o.Observer)
	if err := n.restoreAfterLastRun(); err != nil {
		return err
	}
	if err := n.openDurableShare(); err != nil {
		return err
	}
	if err := n.startSpellings(); err != nil {
		return err
	}
	return n.startKeyLayout()
}

// newRouter returns a router for the node's owner. observer may be nil.
func (n *Node) newRouter(observer policy.Observer) *route.Router {
	o := route.Options{
		View: n.View, Local: n.owner, Locator: n.owner, Share: n.share, Clock: n.clock, Hot: n.hotKeys, Deadline: n.options.Deadline,
		NewIntent: intent.New, Meter: n.queue.Meter(),
		// The durable share needs a router, and so does not exist yet.
		Void: func(call *limiter.Call) { n.durableShare.Void(call) },
		// Users match the public type with errors.As.
	}
	if observer != nil {
		o.Observe = func(f cluster.Forwarded) { observer.Forward(string(f)) }
	}
	return route.New(o)
}

func (n *Node) startAlone() error {
	if n.options.Name == "" {
		n.options.Name = "alone"
	}
	alone, err := cluster.AloneView(n.options.Name)
	if err != nil {
		return err
	}
	n.view = func() *cluster.View { return alone }
	n.startCalls(nil)
	return n.startOverrides()
}

// startCalls lets the node call services on other members. connect opens sessions to clients.
func (n *Node) startCalls(connect cluster.Connect) {
	n.calls.Start(peercall.Cluster{
		Self: n.options.Name, Members: n.Members, Client: n.clientMember, Connect: connect,
		Sessions: func() map[string]cluster.Peer { return n.view().Sessions },
	})
	n.onClose("peer calls", n.calls.Close)
	if service, is := n.runner.(interface{ Serve(*peercall.Exchange) }); is {
		service.Serve(n.calls)
	}
}
