package ledgersim

import (
	"io"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const faultsFor = 1500 * time.Millisecond

// Report is the outcome of a run.
type Report struct {
	// Err describes a difference from the callers' books, or a cluster that did not recover.
	Err error
	// Counts says how often each kind of fault, call and verdict occurred.
	Counts map[string]int
}

var calm = conditions{latency: time.Millisecond, diskLatency: time.Millisecond, scheduling: time.Millisecond}

// Random plays the run of a seed: a cluster of 2 to 5 nodes under load, 1.5 s of faults, and
// the recovery from them. tracer may be nil.
func Random(seed uint64, tracer io.Writer) Report {
	w := newWorld(seed, tracer)
	return w.play(func() { w.disturb(w.request) })
}

// play forms a cluster, calls trouble, and judges the counts once the cluster has recovered.
func (w *world) play(trouble func()) Report {
	return w.report(func() { w.playAndJudge(trouble) })
}

func (w *world) playAndJudge(trouble func()) {
	noon := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	w.began = noon.Add(-wallSpeed * w.upTo(faultsFor))
	w.skew = w.milliseconds(1, 1, 200)
	for range keyCount {
		w.addKey()
	}
	for range ordinaryKeyCount {
		w.addOrdinaryKey()
	}
	w.form(pick(w, []int{2, 2, 3, 3, 3, 3, 3, 3, 4, 5}))
	trouble()
	w.mend()
	w.judgeOrdinary()
	w.judgeConserved()
	w.judge() // before the repeats, which would make up for a lost settlement
	w.settleAgain()
	w.judge()
}

func newWorld(seed uint64, tracer io.Writer) *world {
	w := &world{
		Report: Report{Counts: make(map[string]int)}, tracer: tracer, conditions: calm, latest: new(ownership.Config),
		rand:    rand.New(rand.NewPCG(seed, 0)), //nolint:gosec // runs must be repeatable
		callers: callers{notified: make(map[limiter.Subject]bool)},
		configs: make(map[ownership.Version]bool),
		rings:   make(map[string]*ring.Ring),
		timing:  ownership.Timing{Deadline: 50 * time.Millisecond, DeadAfter: 700 * time.Millisecond, FullAfter: time.Hour, EvictAfter: time.Hour},
	}
	w.scale = replication.Scale{
		Partitions:    partitions,
		BatchCounters: pick(w, []int{1, 1, 2048}),
		BatchMessages: pick(w, []int{1, 48}),
		DiskRound:     w.milliseconds(60, 60, 100),
		NewTiming:     func(_, _ time.Duration) ownership.Timing { return w.timing },
		BuildRing:     w.buildRing,
	}
	return w
}

// report plays a scenario, and ends all processes. A panic, such as that of a broken invariant, fails the run.
func (w *world) report(scenario func()) (r Report) {
	defer func() {
		if cause := recover(); cause != nil {
			w.failf("panic: %v\n%s", cause, debug.Stack())
		}
		for _, h := range w.running() {
			h.node.killTasks()
		}
		r = w.Report
	}()
	scenario()
	return w.Report
}

func (w *world) form(size int) {
	for range size {
		w.addHost(w.newName()).start()
	}
	founder := w.hosts[0].node
	founder.update(founder.bootstrap)
	w.await("a cluster", w.settled)
}

// disturb causes faults, while callers make requests.
func (w *world) disturb(request func(*node)) {
	w.conditions = conditions{
		latency: w.milliseconds(1, 5, 20), diskLatency: w.milliseconds(1, 5, 30), scheduling: w.milliseconds(1, 10, 100),
		loss: pick(w, []float64{0, 0.02, 0.1}),
	}
	end := w.now + faultsFor
	w.load(end+faultsFor/8, request)
	w.load(end+faultsFor/8, (*node).takeOrdinary)

	// Each run has only some kinds of fault, so that those are dense.
	chosen := make([]func(*host), 1+w.rand.IntN(5))
	for i := range chosen {
		chosen[i] = pick(w, faults)
	}
	if len(w.disks()) == maxHosts {
		chosen[0] = (*host).isolateCopies // a smaller cluster would have no quorum left
	}
	pause := w.milliseconds(250, 500, 800)
	for w.run(w.upTo(pause)); w.now < end; w.run(min(w.upTo(pause), end-w.now)) {
		if running := w.running(); len(running) > 0 {
			fault := pick(w, chosen)
			h := pick(w, running)
			if h.Diskless() {
				fault = pick(w, instanceFaults)
			}
			fault(h)
		}
	}
	w.loss = 0
	w.run(faultsFor / 8)
}

// mend waits until the cluster has recovered and no call is open.
func (w *world) mend() {
	w.conditions = calm
	w.await("the end of the faults", func() bool { return w.now > w.quietAt })
	w.await("the recovery", func() bool {
		for _, h := range w.hosts {
			h.start() // one that has left may still have calls in its share
		}
		w.evictLost()
		return w.settled() && w.repeatOpenCalls() && w.delivered()
	})
}

// settleAgain repeats the settlements that have succeeded, so much later that the owners have deleted
// the entries of their receipts.
func (w *world) settleAgain() {
	const later = 2 * time.Minute
	w.began = w.began.Add(later)
	w.run(2 * choreInterval)
	for _, p := range w.purchases {
		if slices.ContainsFunc(p.settlements, allSucceeded) {
			w.count("late repeat of a settlement")
			w.atAnyNode(func(n *node) { n.settle(p) })
		}
	}
	w.mend()
}

// evictLost is an operator who gives up on lost members if the cluster does not recover without that.
func (w *world) evictLost() {
	const operatorWaits = 5 * time.Second
	if w.now < w.quietAt+operatorWaits {
		return
	}
	h := pick(w, w.disks())
	w.atAnyNode(func(n *node) {
		// The operator sees what the node lists. A later chain may have ended before any disk had it.
		if h.lost && n.config().Member(h.ID) != nil {
			n.inspector.Post(ownership.Evict{Name: h.Name, Force: true})
		}
	})
}

// evictReplaced is an operator who gives up on the members whose disks were damaged. The cluster does not
// do that by itself if such a disk may have had counts that no other has.
func (w *world) evictReplaced() {
	w.atAnyNode(func(n *node) {
		for _, m := range n.config().Members {
			if m.Replaced {
				n.inspector.Post(ownership.Evict{Name: m.Name})
			}
		}
	})
}

// settled reports whether all nodes are voters, have no strays, and find an owner for each partition.
func (w *world) settled() bool {
	for _, h := range w.running() {
		n := h.node
		if h.Diskless() && !w.beforeQuotas {
			return false // it has yet to yield
		}
		if n.config().Version != w.latest.Version || !n.authority.HasLease(ownership.Primary, n.clock()) {
			return false
		}
		for p := range partitions {
			owner := n.locate(p)
			if held := n.inspector.Holding(p); owner == nil || held.HasStray || held.Behind {
				return false
			}
			if owner.authority.Decide(p, ownership.Durable, owner.clock()).Mode != ownership.Full {
				return false
			}
		}
	}
	return true
}

// delivered reports whether no node has a call, a record or an event under way.
func (w *world) delivered() bool {
	return !slices.ContainsFunc(w.running(), func(h *host) bool {
		n := h.node
		hasIntents := n.ledger.Intents() > 0 || n.completing > 0
		hasUsage := n.share.Pending() > 0 || (w.conserves && n.escrow.Status().Pending > 0)
		return hasIntents || hasUsage || n.openWaits > 0 || slices.ContainsFunc(n.ledger.EventPartitions(), n.table.Has)
	})
}
