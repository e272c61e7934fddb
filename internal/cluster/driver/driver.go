package driver

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Options configures a Driver.
type Options struct {
	// Table holds the counters that the node owns. It has ring.Partitions partitions,
	// all closed at first. Required.
	Table *limiter.Table
	// Replicas is a table like it for the replicas. Nil: partitions have no standby.
	Replicas *limiter.Table
	// Clock must be the same as OwnerOptions.Clock. Required.
	Clock *base.Clock
	// Ledger keeps the durable counters. It has the same tables and clock. Nil: the node has no disk.
	Ledger *ledger.Runner
	// Zone is the node's failure domain, if known.
	Zone string
	// Logger receives changes of the cluster and errors. Nil discards them.
	Logger *slog.Logger
	// Export converts a redirect to the error that callers see, which must wrap it.
	// Nil: they see the redirect itself.
	Export func(*base.ElsewhereError) error
}

// defaultDeadline applies to a node whose router has not supplied one.
const defaultDeadline = 50 * time.Millisecond

// Driver is one node's ownership core with its I/O. It is safe for concurrent use.
type Driver struct {
	o       Options
	log     *slog.Logger
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup
	chores  chan struct{} // has room for one signal to the background goroutine

	// Checks read these without the lock.
	view       atomic.Pointer[base.View]
	published  atomic.Pointer[routing] // nil until there is a machine
	exactUntil atomic.Int64            // Authority.ExactUntil
	timeout    atomic.Int64            // see Timeout
	turbulence turbulence
	// loweredIn has, by partition, the latest primary term in which a counter may have been lowered.
	loweredIn [ring.Partitions]atomic.Uint64
	// flushPaidAt is the time before which awaitReplicas causes no flush.
	flushPaidAt atomic.Int64
	// tickWaits is set while a tick waits for mu.
	tickWaits atomic.Bool

	mu     sync.Mutex
	closed bool
	owner  *Owner
	// remains are the partitions of Options.Table with counters of the last run.
	remains []int
	self    ownership.Process
	timing  ownership.Timing
	machine *ownership.Machine // nil before the first view, and on a client
	events  []input            // for the machine, in order
	stale   bool               // whether it has stepped since the last publication
	wake    ownership.Time
	timer   *time.Timer
	timerAt ownership.Time
	// activeSince is when the membership first gave this node a place, or 0.
	activeSince ownership.Time
	// reconcile is the serial number of the machine's open request to reconcile, or 0.
	reconcile uint64
	// escrowHeld is when the last hold on the escrow lapses.
	escrowHeld ownership.Time
	// congested and maxTransfers are what the machine was last told.
	congested    ownership.Congested
	maxTransfers int
	// changed is closed and replaced at each publication.
	changed chan struct{}

	scopes [2]*tables // by ownership.Scope; the provisional one is usually nil
	// changedApart is nil while it would be empty; see apartTable.
	changedApart *limiter.Table
	backlog      backlog
	rings        rings
	probes       probes
	exits        exits
	peers
	markPeers
	disk
	reporter
	skew     skew
	handoffs struct{ sent, received uint64 } // partitions, since the start
}

// routing is what a check needs to know. It is immutable.
type routing struct {
	*ownership.Authority
	owned [2]*limiter.Table // by ownership.Scope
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
	if o.Export == nil {
		o.Export = func(e *base.ElsewhereError) error { return e }
	}
	if o.Ledger == nil {
		o.Ledger, _ = ledger.Start(ledger.Options{Table: o.Table, Replicas: o.Replicas}, nil, o.Clock) // only a disk can fail
	}
	d := &Driver{
		o: o, log: o.Logger, chores: make(chan struct{}, 1), changed: make(chan struct{}),
		timing: ownership.NewTiming(defaultDeadline, 0), peers: newPeers(), exits: newExits(),
		probes: probes{byID: make(map[ownership.ID]base.Peer)}, remains: slices.Clone(o.Ledger.Restored()),
		markPeers: newMarkPeers(),
	}
	d.skew.warnings.Interval = skewLogInterval
	d.scopes[ownership.Primary] = &tables{owned: o.Table, replicas: o.Replicas, tracking: true}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	d.noteTimeout()
	return d
}

// Ledger returns Options.Ledger.
func (d *Driver) Ledger() *ledger.Runner { return d.o.Ledger }

// Remains says that the table has counters of these partitions from the last run. It
// is called before the first Follow.
func (d *Driver) Remains(partitions []int) {
	d.update(func() { d.remains = append(d.remains, partitions...) })
}

// Timeout returns how long a session may be silent before it is down, and calls look for a
// member that replaces its peer. It grows with the lease, because heartbeats slow down with that,
// but only as far as calls would wait for a silent peer anyway.
func (d *Driver) Timeout() time.Duration { return time.Duration(d.timeout.Load()) }

// Follow applies a new membership view. A node with no known peers and no stored state owns all
// partitions when Follow returns.
func (d *Driver) Follow(v *base.View) {
	d.update(func() {
		if d.view.Swap(v) == nil {
			d.start(v)
		}
		if d.machine != nil && d.activeSince == 0 && v.Placed() {
			d.activeSince = d.now()
		}
		d.followSessions(v)
		d.noteTimeout()
		d.probeSoon()
	})
}

// start makes the machine from the first view.
func (d *Driver) start(v *base.View) {
	var shared, newID uint64
	self := ownership.Identity{Name: v.Self, Zone: d.o.Zone}
	if s := v.Settings; s != nil {
		shared, d.timing = s.Shared, ownership.NewTiming(d.timing.Deadline, s.EvictAfter)
		self.Address = s.Address
		newID = s.MemberID
		s.Attach(d)
	}
	if v.Role == base.RoleClient {
		d.running.Go(d.pollTime)
		return
	}
	stored := d.load(shared, newID)
	d.self = stored.Process
	self.Process = stored.Process
	o := ownership.Options{
		Self:       self,
		Partitions: ring.Partitions, Timing: d.timing, Unreplicated: d.o.Replicas == nil,
		Strays: d.scopes[ownership.Primary].restore(d.o.Clock.Now(), stored, d.remains),
	}
	if d.store != nil {
		o.Disk = &stored.Disk
	}
	var err error
	d.machine, err = ownership.New(d.now(), o)
	if err != nil {
		d.log.Error("this node cannot own keys", "error", err)
		return
	}
	d.timer = time.AfterFunc(time.Hour, d.timerFired)
	d.post(ownership.Tick{})
	d.running.Go(d.background)
	d.running.Go(d.recordSender)
	if d.store != nil {
		d.running.Go(d.saver)
		d.running.Go(d.watchDisk)
	}
}

// timerFired runs a tick, unless one already waits for the lock. Each update sets an overdue timer
// again, so on a throttled node ticks would otherwise pile up, and starve the peers' messages.
func (d *Driver) timerFired() {
	if d.tickWaits.Swap(true) {
		return
	}
	d.update(func() {
		d.tickWaits.Store(false)
		d.tick()
	})
}

// tick wakes the machine, and tells it how many partitions make a batch by now.
func (d *Driver) tick() {
	if n := d.scopes[ownership.Primary].ownedPerBatch(); n != d.maxTransfers {
		d.maxTransfers = n
		d.post(ownership.MaxTransfers(n))
	}
	d.post(ownership.Tick{})
}

func (d *Driver) now() ownership.Time { return ownership.Time(d.o.Clock.Now().Mono) }

// update runs change under the lock, and then does everything that has become due.
// It reports false, and does nothing, after Close.
func (d *Driver) update(change func()) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return false
	}
	d.sendRecords()
	change()
	if d.machine == nil {
		return true
	}
	d.checkReconciled()
	d.probe()
	d.checkExits()
	for _, s := range d.streams {
		d.breakIfFull(s)
	}
	for d.run(); d.noteCongestion(); {
		d.run()
	}
	d.syncClock()
	d.bootstrap()
	for d.authority(); len(d.events) > 0; d.authority() { // publishing can queue events
		d.run()
	}
	if n := len(d.backlog.queue); n > 0 && n <= d.batchSize() {
		d.runBacklogBatch()
	} else if n > 0 {
		base.Signal(d.chores)
	}
	d.collectMarkAcks()
	d.sendRecords()
	d.send()
	d.setTimer()
	if d.handedOff+d.reopened > 0 && d.now() >= d.progressAt+reportAfter {
		d.reportMoves()
	}
	return true
}

// post queues an event for the machine.
func (d *Driver) post(e ownership.Event) { d.events = append(d.events, input{event: e}) }

// run steps the machine until no event is left.
func (d *Driver) run() {
	for len(d.events) > 0 { // a step can queue more
		in := d.events[0]
		d.events[0], d.events = input{}, d.events[1:]
		_ = d.step(in) // only an eviction fails, and that is not queued
	}
}

// step feeds the machine one event and carries out its output. Messages are only queued:
// they leave after the new authority is published.
func (d *Driver) step(in input) error {
	out := d.machine.Step(d.now(), in.event)
	d.stale = true
	d.wake = out.Wake
	for _, op := range out.Ops {
		d.apply(op, in)
	}
	for i := range out.Messages {
		d.dispatch(out.Messages[i])
	}
	for _, request := range out.Place {
		d.place(request)
	}
	if out.Save != nil {
		d.state = *out.Save
		d.saveSoon()
	}
	if out.Reconcile != 0 {
		d.reconcile = out.Reconcile
		d.checkReconciled()
	}
	return out.Err
}

// authority returns the result of all steps so far.
func (d *Driver) authority() *routing {
	if d.stale {
		d.publish()
	}
	return d.published.Load()
}

func (d *Driver) publish() {
	d.stale = false
	next := &routing{Authority: d.machine.Authority()}
	if next.Config(ownership.Provisional) != nil {
		next.owned[ownership.Provisional] = d.tables(ownership.Provisional).owned
	} else {
		d.scopes[ownership.Provisional] = nil
	}
	next.owned[ownership.Primary] = d.o.Table
	d.noteLastChanges(d.published.Load(), next)
	d.noteTurbulence(d.published.Load(), next)
	keepMarks := d.reviewProtocols(next)
	d.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
		m.KeepMarks(keepMarks)
		m.Follow(now, next.Authority)
	})
	previous := d.published.Swap(next)
	d.exactUntil.Store(int64(next.ExactUntil()))
	if previous == nil {
		d.reconfigured(next)
	} else if next.Config(ownership.Primary) != previous.Config(ownership.Primary) ||
		next.Config(ownership.Provisional) != previous.Config(ownership.Provisional) {
		d.noteUnlisted(previous, next)
		d.reportConfig(previous, next)
		d.reconfigured(next)
	}
	d.reportLease(next)
	close(d.changed)
	d.changed = make(chan struct{})
}

// reconfigured handles a new configuration in either scope.
func (d *Driver) reconfigured(r *routing) {
	for scope, t := range d.scopes {
		if t != nil {
			needsChanges := len(r.Config(ownership.Scope(scope)).Members) > 1 || r.Apart(ownership.Scope(scope))
			t.track(d.o.Replicas != nil && t.owned.News() != nil && needsChanges)
		}
	}
	d.forgetPeers(r)
	d.noteTimeout()
	base.Signal(d.chores)
}

func (d *Driver) noteTimeout() {
	owners := 1
	if v := d.view.Load(); v != nil {
		owners += len(v.Sessions)
	}
	timeout := d.timing.Lease(owners)
	if r := d.published.Load(); r != nil {
		patience := time.Duration(d.turbulence.wait.Load())
		timeout = max(timeout, min(r.Config(ownership.Primary).Lease, patience))
	}
	d.timeout.Store(int64(timeout))
}

// pollInterval spaces the attempts to greet a peer, to start a cluster, and to find the
// escrow reconciled.
const pollInterval = 25 * time.Millisecond

func (d *Driver) setTimer() {
	now := d.now()
	wake := d.wake
	if d.reconcile != 0 || (d.active() && (d.unidentified > 0 || d.published.Load().Config(ownership.Primary).Epoch == 0)) {
		wake = min(wake, (now/pollInterval+1)*pollInterval)
	}
	if d.probes.next != 0 {
		wake = min(wake, d.probes.next)
	}
	if wake != d.timerAt || wake <= now {
		d.timerAt = wake
		d.timer.Reset(wake - now)
	}
}

// await waits until done, which runs under the lock, reports true.
func (d *Driver) await(ctx context.Context, done func() bool) error {
	for {
		d.mu.Lock()
		is := done()
		changed := d.changed
		d.mu.Unlock()
		if is {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Close stops the driver. All counters that the node must keep are then in Options.Table.
func (d *Driver) Close() {
	d.update(func() {
		if d.machine != nil {
			d.timer.Stop()
			d.probes.close()
			d.exits.close()
			d.gather()
		}
		d.closed = true
		d.machine = nil
		close(d.changed)
		d.changed = make(chan struct{})
	})
	d.cancel()
	d.running.Wait()
}
