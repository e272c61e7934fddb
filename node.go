package murmurate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/waiter"
	"github.com/murmurate/murmurate/internal/node/backup"
	"github.com/murmurate/murmurate/internal/node/datadir"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/lease"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/internal/node/tables"
	"github.com/murmurate/murmurate/internal/node/testhook"
	"github.com/murmurate/murmurate/internal/serve/demohook"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/transport"
)

// Node is one member of a cluster, or a cluster of one. Its methods are safe
// for concurrent use.
type Node struct {
	options  Options
	policies atomic.Pointer[policy.Set] // in force; never nil
	setMu    sync.Mutex                 // serializes SetPolicies
	identity cluster.Identity
	clock    *cluster.Clock
	data     *datadir.Dir
	tables   *tables.Tables

	view    func() *cluster.View
	custody *cluster.Custody // nil when Alone
	owner   *cluster.Owner
	router  *cluster.Router
	share   *cluster.Share
	peers   *transport.Server   // nil when Alone
	members *cluster.Membership // nil when Alone
	// durableShare is nil when Alone or without a data directory.
	durableShare *durableshare.Share
	// certificates are the operator's own; nil without.
	certificates *transport.Certificates

	overrides *cluster.Overrides
	index     *overrideindex.Index
	news      chan struct{} // has room for one signal: an override was set or removed here

	calls   *peercall.Exchange
	backups backup.Service

	engine *decide.Engine
	leases *lease.Keeper
	waits  *waiter.Scheduler

	closes     atomic.Bool   // somebody has called Close
	reconciled atomic.Bool   // it has waited for its pending usage to be charged
	closing    chan struct{} // closed when Close begins
	stopped    chan struct{} // closed when calls are refused, before the counters are saved
	ended      chan struct{} // closed when Close is done
	closed     error         // what Close returns, once ended
	teardown   []release     // ended last in, first out
}

// release ends one thing that Start began.
type release struct {
	name string
	end  func(context.Context) error
	// resigns marks the step that gives up the node's vote, for which earlier steps leave time.
	resigns bool
}

// Start makes a node and joins the cluster. It returns when the node knows
// who owns the keys: at once without Join, within a second if one of Join
// answers, and after three seconds, alone, if none does. Joining goes on in
// the background; Readiness says how far it is. ctx bounds the start only.
//
// The error names every option at fault, the address that could not be
// listened on, or another node with the same name (cluster.ErrDuplicate).
func Start(ctx context.Context, o Options) (*Node, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	n := &Node{
		options: o, clock: cluster.NewClockFrom(o.WallClock), calls: peercall.New(),
		news: make(chan struct{}, 1), closing: make(chan struct{}), stopped: make(chan struct{}), ended: make(chan struct{}),
	}
	n.policies.Store(o.Policies)
	n.calls.Handle(backup.ServiceName, n.backups.Handle)
	if err := n.start(ctx); err != nil {
		// The start may have consumed saved counters. They are saved again even if ctx has ended.
		saving, cancel := context.WithTimeout(context.WithoutCancel(ctx), resaveWithin)
		defer cancel()
		_ = n.close(ctx, saving, reserves{}) // what had begun; the error that matters is err
		return nil, err
	}
	return n, nil
}

func (n *Node) start(ctx context.Context) (err error) {
	identity, tokens, err := n.options.identity()
	if err != nil {
		return err
	}
	n.identity = identity
	if err := n.startCounters(); err != nil {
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
	n.startReconciling()
	if err := n.startDurableShare(); err != nil {
		return err
	}
	n.data.CheckLimits(n.Policies(), n.options.Logger)
	o := &n.options // whose Name is known by now
	n.engine = decide.New(decide.Options{
		Name: o.Name, Policies: &n.policies, Overrides: n.index, Identity: n.identity, Tokens: tokens,
		View: n.view, Clock: n.clock, Router: n.router, Share: n.share, Deadline: o.Deadline, MaxDebt: o.MaxDebt, Closed: n.stopped,
		DurableShare: n.durableShare, Observer: o.Observer, Logger: o.Logger,
	})
	n.leases = lease.Start(o.Name, n.engine, n.share, tokens)
	n.waits = &waiter.Scheduler{Checker: n.engine, Leases: n.leases, Closing: n.closing, Closed: ErrClosed}
	n.onClose("leases", n.leases.Close)
	n.onClose("settlements", n.engine.Close) // while there are still sessions
	n.startBackups()
	n.watchForTwoOwners()
	return nil
}

// startCounters opens the data directory, restores the counter tables from it, and
// makes the parts that decide calls from them.
func (n *Node) startCounters() (err error) {
	o := &n.options
	if n.data, err = datadir.Open(o.DataDir, n.clock, o.Logger); err != nil {
		return err
	}
	if err := n.data.GuardIdentity(n.storedKey()); err != nil {
		return err
	}
	sizes := tables.Options{
		MaxKeys: o.MaxKeys, MaxDebt: o.MaxDebt, Clustered: !o.Alone, Replicated: !o.Alone && !o.NoStandby, Logger: o.Logger,
	}
	if stored := n.data.Counters(); stored != nil {
		sizes.DataDir, sizes.Stored = true, stored.Len()
	}
	n.tables = tables.New(sizes)
	n.tables.ReserveFor(n.Policies())
	n.calls.Handle(purgeService, n.servePurge)
	restored, err := n.data.Restore(n.tables.Owned)
	if err != nil {
		return err
	}
	restored = append(restored, n.data.LoadSnapshot(n.tables.Owned, n.tables.MaxKeys, n.identity.Check())...)
	if !o.Alone {
		n.custody = cluster.NewCustody(cluster.CustodyOptions{
			Table: n.tables.Owned, Clock: n.clock, Journal: n.data.Journal(), Standby: n.standby(), Zone: o.Zone, Logger: o.Logger,
		})
		n.custody.Remains(restored)
	}
	view := func() *cluster.View { return n.view() } // known once the membership is
	n.share = cluster.NewShare(n.tables.Shares, n.clock, view)
	n.owner = cluster.NewOwner(cluster.OwnerOptions{
		Table: n.tables.Owned, Clock: n.clock, Custody: n.custody, Journal: n.data.Journal(), Share: n.share, HotKeys: o.hotKeys(),
	})
	routing := cluster.RouterOptions{View: view, Owner: n.owner, Deadline: o.Deadline}
	if o.Observer != nil {
		routing.Observe = func(f cluster.Forwarded) { o.Observer.Forward(string(f)) }
	}
	n.router = cluster.NewRouter(routing)
	n.onClose("sweeper", n.tables.Sweep(n.clock))
	return nil
}

// checkIdentity compares the node's identity key with the data directory's. Policy
// resets do not depend on that key.
func (n *Node) checkIdentity() error {
	return n.data.CheckIdentity(n.storedKey(), slices.DeleteFunc(n.overrides.All(), overrideindex.IsReset))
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
	if err := n.startOverrides(); err != nil {
		return err
	}
	return n.checkIdentity()
}

// startCalls lets the node call services on other members. connect opens sessions to clients.
func (n *Node) startCalls(connect cluster.Connect) {
	n.calls.Start(peercall.Cluster{
		Self: n.options.Name, Members: n.Members, Connect: connect,
		Sessions: func() map[string]cluster.Peer { return n.view().Sessions() },
	})
	n.onClose("peer calls", n.calls.Close)
}

// Close drains the node: it leaves the cluster, so that others take over its
// keys, finishes what it has begun, and ends within ctx. Later calls return
// what the first one did. Whoever still checks is told ErrClosed, so a server
// ends before its node: Drain, then the server's Shutdown, then Close.
//
// If the handoff does not finish in time, the node gives up its vote all the same, so that
// the others keep their majority, and Close returns an error. It reserves a third of the
// time until ctx's deadline for that, and at most 5 s.
//
// With Options.DataDir, Close saves the counters that no other node has taken, and the
// next Start restores them. It reserves the last sixth of the time for that, and has more
// unless its peers are slow. If time runs out or the disk fails, Close returns an
// error, and counters that are not durable may be lost. So do not pass a context that a
// signal has already cancelled.
func (n *Node) Close(ctx context.Context) error { return n.close(ctx, ctx, n.reservesFor(ctx)) }

// resignWithin is the most time that Close reserves for giving up the vote. Nodes of earlier
// releases take up to two leases to agree, and a large cluster has a lease of 2.4 s.
const resignWithin = 5 * time.Second

// reserves says how long before the deadline the steps of closing must end: those before
// the vote is given up, that step, and those after it.
type reserves struct{ handoff, vote, rest time.Duration }

func (n *Node) reservesFor(ctx context.Context) reserves {
	deadline, _ := ctx.Deadline()
	third := max(time.Until(deadline), 0) / 3
	switch {
	case n.options.DataDir != "":
		return reserves{handoff: third/2 + min(third, resignWithin), vote: third / 2, rest: third / 2}
	case n.members != nil:
		return reserves{handoff: min(third, resignWithin)}
	}
	return reserves{}
}

// endBefore runs the release with a context that ends reserve before ctx's deadline.
func (r release) endBefore(ctx context.Context, reserve time.Duration) error {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-reserve))
		defer cancel()
	}
	return r.end(ctx)
}

// resaveWithin bounds how long a failed start spends saving counters.
const resaveWithin = 30 * time.Second

// close ends the node's parts within leaving, and then its data directory within saving.
func (n *Node) close(leaving, saving context.Context, reserved reserves) error {
	if !n.closes.CompareAndSwap(false, true) {
		<-n.ended // not a lock: a test's virtual time goes on meanwhile
		return n.closed
	}
	defer close(n.ended)
	close(n.closing)
	next := reserved.handoff
	for _, r := range slices.Backward(n.teardown) {
		reserve := next
		if r.resigns {
			reserve, next = reserved.vote, reserved.rest
		}
		if err := r.endBefore(leaving, reserve); err != nil && n.closed == nil {
			n.closed = fmt.Errorf("closing the %s: %w", r.name, err)
		}
	}
	close(n.stopped)
	if n.data != nil {
		if err := n.data.Close(saving); err != nil {
			n.closed = errors.Join(n.closed, fmt.Errorf("closing the data directory: %w", err))
		}
	}
	return n.closed
}

// crash cuts the node off from its peers, and then ends it. They learn nothing but that it is gone.
func (n *Node) crash() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if n.members != nil {
		_ = n.peers.Close(ended) // these fail for lack of time, as intended
		n.members.Close()
	}
	_ = n.close(ended, ended, reserves{})
}

// onClose registers the release of something that has just begun.
func (n *Node) onClose(name string, end func(context.Context) error) {
	n.teardown = append(n.teardown, release{name: name, end: end})
}

// Name is the node's stable id.
func (n *Node) Name() string { return n.options.Name }

// PeerAddr is the address listened on for forwarded checks, nil when Alone.
func (n *Node) PeerAddr() net.Addr {
	if n.peers == nil {
		return nil
	}
	return n.peers.Addr()
}

// GossipAddr is the address at which others reach this node's gossip, nil
// when Alone.
func (n *Node) GossipAddr() net.Addr {
	if n.members == nil {
		return nil
	}
	return net.TCPAddrFromAddrPort(n.members.GossipAddress())
}

func init() {
	demohook.CrashNode = func(node any) { node.(*Node).crash() }
	decide.Of = func(node any) *decide.Engine { return node.(*Node).engine }
	peercall.Of = func(node any) *peercall.Exchange { return node.(*Node).calls }
	testhook.Of = func(node any) testhook.Parts {
		n := node.(*Node)
		return testhook.Parts{
			Identity: n.identity, Members: n.members, Custody: n.custody, Router: n.router,
			Overrides: n.overrides, Peers: n.peers, Counters: n.data.Counters(),
		}
	}
}
