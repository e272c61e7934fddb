package ledgersim

import (
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/limiter"
)

// node is one process: the product's driver, ledger and tables, and a model of the router.
type node struct {
	*host
	process
	driver          *replication.Driver
	inspector       replication.Inspector
	owner           *replication.Owner
	runner          *ledger.Runner
	table, replicas *limiter.Table
	// ledger is the runner's machine. No lock is needed, because only one goroutine runs at a time.
	ledger *ledger.Machine
	// sessions are those of the latest view, by name.
	sessions map[string]*session

	observations
	storage
	sharing
	escrowing
	// idleTickets has the latest ticket of each slot that may be used again.
	idleTickets [partitions][]limiter.Ticket
	// openWaits counts the tasks that wait for a record of the ledger.
	openWaits int
	// toldToLeave is set even while a stall keeps the driver from knowing.
	toldToLeave bool
	// closing is set once the node has begun to stop in order. exits is set once its process is to end.
	closing, exits bool
}

func newNode(h *host) *node {
	w := h.w
	n := &node{host: h, process: process{
		// A monotonic clock starts from the host's own time, so a later process has a higher instance number.
		startedAt: w.now, monoStart: h.clockOffset + w.now,
		wallAhead: w.upTo(w.skew), rate: pick(w, []float64{0.97, 1, 1.03}),
	}}
	n.table = limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1000, Partitions: partitions, Closed: true, Track: true})
	n.replicas = limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1000, Partitions: partitions, Closed: true})
	n.startLedger()
	if w.conserves {
		n.openEscrow()
	}
	n.startDriver()
	if w.conserves {
		n.startReporting()
	}
	n.openShare()
	n.within(choreInterval, n.chores)
	return n
}

func (n *node) startLedger() {
	host := ledger.Host{System: n, Partitions: partitions}
	if !n.Diskless() {
		host.Store = store{n}
	}
	var err error
	n.runner, err = ledger.Load(host)
	if err != nil {
		panic(err)
	}
	n.runner.Start(ledger.Options{Table: n.table, Replicas: n.replicas})
	n.runner.Step(func(m *ledger.Machine, _ limiter.Instant) { n.ledger = m })
	n.ledger.SetPolicies(func(uint64) ledger.Policy { return ledger.Policy{SpillsTo: n.w.spillsTo} })
}

func (n *node) startDriver() {
	n.driver = replication.New(replication.Options{
		Table: n.table, Replicas: n.replicas, Ledger: n.runner, Logger: n.logger(), Enter: n.enterCluster,
		Simulation: &replication.Simulation{System: n, Scale: n.w.scale, Observe: n.observe},
	})
	n.inspector = replication.Inspect(n.driver)
	n.owner = replication.NewOwner(replication.OwnerOptions{Table: n.table, Driver: n.driver, Share: n.escrow})
	n.vote = replication.ReadMemberRecord(n.disk.member).State.Vote
	n.followView(nil)
	n.authority = n.inspector.Authority()
	n.w.after(0, n, n.noteQuotas)
}

// alive reports whether n is still the process of its host.
func (n *node) alive() bool { return n.node == n }

func (n *node) config() *ownership.Config { return n.authority.Config(ownership.Primary) }

// within schedules do after a random time of up to d.
func (n *node) within(d time.Duration, do func()) { n.w.after(n.w.upTo(d), n, do) }

// update runs change in the process, and then schedules everything that has become due.
func (n *node) update(change func()) {
	if !n.alive() {
		return
	}
	if n.stalled {
		n.postponed = append(n.postponed, change)
		return
	}

	change()
	if n.exits {
		n.exit()
		return
	}

	n.runner.Step(func(*ledger.Machine, limiter.Instant) {}) // change may have used the machine directly
	n.noteAuthority()
	if d := n.authority.Departure(); d != ownership.Staying && d != ownership.Draining {
		n.close()
	}
	n.wakeTasks()
}

// close stops a node that has left, as the product does.
func (n *node) close() {
	if n.closing {
		return
	}
	n.closing = true
	n.spawn(func() {
		n.driver.Close()
		if n.w.conserves {
			n.saveEscrow()
		}
		n.runner.Close()
		n.exits = true
	})
}

// exit ends a process that has left the cluster, or has taken the client role, which is not simulated.
func (n *node) exit() {
	if n.closing {
		n.w.count("departure")
		n.kill()
		return
	}
	n.w.count("yield")
	n.kill()
	n.refuses = true
}

// bootstrap founds a cluster, unless the node knows one.
func (n *node) bootstrap() { n.inspector.Post(ownership.Bootstrap{Wall: n.Now().Wall}) }

// enterCluster drops the resets of policies that the node has made while it was a cluster by itself.
func (n *node) enterCluster(uint64, bool) {
	if n.ownResets != nil {
		n.ledger.ReplaceResets(n.Now(), n.ownResets, nil)
		n.ownResets = nil
	}
}

// commit runs a step of the ledger, and calls then with the outcome of its record, if it has made one.
func (n *node) commit(step func() (*ledger.Pending, error), then func(error)) {
	n.await(func() error {
		stored, err := n.runner.Commit(func(*ledger.Machine, limiter.Instant) (*ledger.Pending, error) { return step() })
		if stored == nil {
			return err
		}
		return stored(n.w.upTo(patience))
	}, then)
}

// await runs a function that may wait for the ledger as a task, and then calls then.
func (n *node) await(wait func() error, then func(error)) {
	n.openWaits++
	n.begin(func() {
		err := wait()
		n.openWaits--
		n.current.onWait = nil
		then(err)
	})
}

const choreInterval = 150 * time.Millisecond

func (n *node) chores() {
	n.ledger.Sweep(n.Now())
	n.reconcile()
	n.deliverEvents()
	n.completeIntents()
	n.w.after(choreInterval, n, n.chores)
}

func (n *node) deliverEvents() {
	for _, p := range n.ledger.EventPartitions() {
		var events []ledger.Event
		n.commit(func() (stored *ledger.Pending, _ error) {
			events, stored = n.ledger.TakeDueEvents(n.Now(), p)
			return stored, nil
		}, func(err error) {
			if err != nil {
				return
			}
			for _, e := range events {
				n.w.count("threshold event")
				n.w.notified[e.Subject] = true
				e.Done = ledger.AllDone
				n.ledger.ConfirmEvent(n.Now(), e)
			}
		})
	}
}
