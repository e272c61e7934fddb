package replication

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

// Options configures a Driver.
type Options struct {
	// Table holds the counters that the node owns. It has ring.Partitions partitions,
	// all closed at first. Required.
	Table *limiter.Table
	// Replicas is a table like it for the replicas. Nil: partitions have no standby.
	Replicas *limiter.Table
	// Clock supplies the time for the counters too. Required, except in a Simulation.
	Clock *cluster.Clock
	// Ledger keeps the durable counters. It has the same tables and clock. Nil: the node has no disk.
	Ledger *ledger.Runner
	// SavesTable is set if the node saves Table after Close, although it has no disk.
	SavesTable bool
	// Zone is the node's failure domain, if known.
	Zone string
	// Logger receives changes of the cluster and errors. Nil discards them.
	Logger *slog.Logger
	// Meter says how busy the node is, and is told how busy the other owners are. It may be nil.
	Meter *overload.Meter
	// Enter, if not nil, is called when the node founds, joins or follows a cluster, before the driver
	// saves that or tells a peer. continues is set if that cluster has been expecting this node's counts.
	// Enter may be called again for the same cluster, and must not call the Driver.
	Enter func(cluster uint64, continues bool)
	// Simulation is nil on a real node.
	Simulation *Simulation
}

// defaultDeadline applies to a node whose router has not supplied one.
const defaultDeadline = 50 * time.Millisecond

// Driver is one node's ownership core with its I/O. It is safe for concurrent use.
//
// The Driver itself steps the machine, publishes the result, and passes messages between the machine
// and its parts. Each part owns its state, and can reach only the parts that New gives it.
//
// Invariants, at the end of each update of a Driver that has a machine:
//   - The machine has handled every event, and its latest authority is published.
//   - exactUntil is that of the published authority.
type Driver struct {
	*env
	cancel context.CancelFunc
	chores chan struct{} // has room for one signal to the background goroutine
	// sendWanted has room for one signal to sendLoop, which the ledger sends too.
	sendWanted chan struct{}

	// These need no lock.
	exactUntil atomic.Int64 // Authority.ExactUntil
	timeout    atomic.Int64 // see Timeout
	// tickWaits is set while a tick waits for mu.
	tickWaits atomic.Bool

	// The parts. Each uses only parts that are listed before it.
	turbulence *turbulence
	holdings   *holdings
	escrow     *escrow
	clockSync  *clockSync
	rings      *rings
	follower   *ownerFollower
	peers      *peers
	probes     *probes
	exits      *exitWatch
	streams    *streamSet
	handoffs   *handoffSender
	replicator *replicator
	confirmer  *confirmer
	disk       *disk
	reporter   *reporter

	closed bool
	// remains are the partitions of Options.Table with counters of the last run.
	remains []int
	timing  ownership.Timing
	machine *ownership.Machine // nil before the first view, and on a node that started as a client
	events  []input            // for the machine, in order
	stale   bool               // whether it has stepped since the last publication
	wake    ownership.Time     // when the machine wants its next tick
	timer   cluster.Timer
	timerAt ownership.Time // when timer fires
	// changed is closed and replaced at each publication.
	changed chan struct{}

	// maxTransfers, load and keepsDurable are what the machine was last told.
	maxTransfers int
	load         overload.Load
	keepsDurable bool
	// hasDurableLimits is the argument of the latest SetDurableLimits.
	hasDurableLimits bool

	// yielded is set while the node has the client role because it has no disk.
	yielded bool
	// activeSince is when the membership gave this node a place. It is 0 before that, and once it has yielded.
	activeSince ownership.Time
	// progressAt is when a partition last changed its role, counters or replicas.
	progressAt ownership.Time
	// unlisted are the names that the configuration has dropped and the placement still has.
	unlisted map[string]bool
}

// input is an event and the counters that came with it.
type input struct {
	event    ownership.Event
	attached *payload
}

// New returns a Driver that follows no view yet, and owns nothing.
func New(o Options) *Driver {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Meter == nil {
		o.Meter = new(overload.Meter)
	}
	if o.Enter == nil {
		o.Enter = func(uint64, bool) {}
	}
	if o.Ledger == nil {
		o.Ledger, _ = ledger.Start(ledger.Options{Table: o.Table, Replicas: o.Replicas}, nil, o.Clock) // only a disk can fail
	}

	d := &Driver{
		chores:     make(chan struct{}, 1),
		sendWanted: o.Ledger.Messages(),
		changed:    make(chan struct{}),
		remains:    slices.Clone(o.Ledger.Restored()),
		unlisted:   make(map[string]bool),
	}
	ctx, cancel := context.WithCancel(context.Background())
	d.cancel = cancel
	d.env = newEnv(ctx, o, d)
	d.timing = d.scale.NewTiming(defaultDeadline, 0)
	d.makeParts()
	d.noteTimeoutLocked() // no other goroutine has d yet
	return d
}

// makeParts creates the parts, and gives each the others that it uses.
func (d *Driver) makeParts() {
	e := d.env
	d.turbulence = &turbulence{env: e}
	d.holdings = newHoldings(e)
	d.escrow = &escrow{env: e}
	d.clockSync = newClockSync(e.o.Clock, e.log, d.holdings.clockSetBackLocked)
	d.rings = &rings{env: e}
	d.follower = &ownerFollower{env: e, clockSync: d.clockSync, rings: d.rings, placementChanged: make(chan struct{}, 1)}

	d.peers = newPeers(e, d.clockSync)
	d.probes = &probes{env: e, peers: d.peers, sessions: make(map[ownership.ID]cluster.Peer)}
	d.exits = &exitWatch{env: e, peers: d.peers, turbulence: d.turbulence, sessions: make(map[ownership.ID]*idleSession)}

	d.streams = newStreamSet(e)
	d.handoffs = newHandoffSender(e, d.holdings, d.streams)
	d.replicator = &replicator{env: e, holdings: d.holdings, streams: d.streams, handoffs: d.handoffs}
	d.confirmer = &confirmer{env: e, holdings: d.holdings, escrow: d.escrow, streams: d.streams, handoffs: d.handoffs}

	d.disk = newDisk(e, d.holdings, d.handoffs.sendAckLocked)
	d.reporter = &reporter{env: e, peers: d.peers, disk: d.disk}
}

// Remains says that the table has counters of these partitions from the last run. It
// is called before the first Follow.
func (d *Driver) Remains(partitions []int) {
	d.update(func() { d.remains = append(d.remains, partitions...) })
}

// Timeout returns how long a session may be silent before it counts as down. Calls then look for a
// member that replaces its peer. The timeout grows with the ownership lease, because a longer lease
// means fewer heartbeats, but only up to the time that calls would wait for a silent peer anyway.
// Busy nodes get their slack on top of that.
func (d *Driver) Timeout() time.Duration {
	return time.Duration(d.timeout.Load()) + d.meter.Load().Slack()
}

// Follow applies a new membership view. A node with no known peers and no stored state owns all
// partitions when Follow returns.
func (d *Driver) Follow(v *cluster.View) {
	d.update(func() {
		previous := d.view.Swap(v)
		if previous == nil {
			d.clockSync.setName(v.Self)
			d.startLocked(v)
		} else if previous.Placement != v.Placement {
			d.follower.notePlacement()
		}
		if d.machine != nil && d.activeSince == 0 && v.Placed() && !d.yielded {
			d.activeSince = d.now()
		}
		d.peers.followSessionsLocked(v)
		d.noteTimeoutLocked()
		d.probes.scheduleLocked()
	})
}

// startLocked makes the machine from the first view.
func (d *Driver) startLocked(v *cluster.View) {
	var shared, newID uint64
	self := ownership.Identity{Name: v.Self, Zone: d.o.Zone}
	if s := v.Settings; s != nil {
		shared = s.Shared
		d.timing = d.scale.NewTiming(d.timing.Deadline, s.EvictAfter)
		self.Address = s.Address
		newID = s.MemberID
		s.Attach(d)
	}

	if v.Role == cluster.RoleClient {
		wait := &vacancy{evictAfter: d.timing.EvictAfter}
		d.running.Go(func() { d.follower.run(wait) })
		return
	}

	stored := d.disk.loadLocked(shared, newID)
	d.self = stored.Process
	self.Process = stored.Process
	strays := d.holdings.scopes[ownership.Primary].restore(d.system.Now(), stored, d.remains)
	d.holdings.restoreSavedLocked(stored.State.Config)
	o := ownership.Options{
		Self:         self,
		Partitions:   d.scale.Partitions,
		Timing:       d.timing,
		Unreplicated: d.o.Replicas == nil,
		Strays:       strays,
	}

	if d.disk.store != nil {
		o.Disk = &stored.Disk
	}
	var err error
	d.machine, err = ownership.New(d.now(), o)
	if err != nil {
		d.log.Error("this node cannot own keys", "error", err)
		return
	}

	d.timer = d.system.AfterFunc(time.Hour, d.timerFired) // this update ends by setting the real time
	d.noteDurableLocked()
	d.postLocked(ownership.Tick{})
	d.running.Go(d.background)
	d.running.Go(d.sendLoop)
	if d.disk.store != nil {
		d.running.Go(d.disk.saver)
		d.running.Go(d.disk.watch)
	}
}

func (d *Driver) hasMachineLocked() bool { return d.machine != nil }

// Close stops the driver. All counters that the node must keep are then in Options.Table.
func (d *Driver) Close() {
	d.update(func() {
		if d.machine != nil {
			d.timer.Stop()
			d.probes.closeLocked()
			d.exits.closeLocked()
			d.disk.gatherLocked()
		}
		d.closed = true
		d.machine = nil
		close(d.changed)
		d.changed = make(chan struct{})
	})

	d.cancel()
	cluster.Signal(d.chores)
	cluster.Signal(d.sendWanted)
	d.disk.wakeSaver()
	d.running.Wait()
}
