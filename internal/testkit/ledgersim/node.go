package ledgersim

import (
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/internal/limits/nodetable"
	"github.com/murmurate/murmurate/limiter"
)

// coreTiming has the default lease. Only an operator evicts a member.
var coreTiming = ownership.Timing{
	Deadline: 50 * time.Millisecond, DeadAfter: 700 * time.Millisecond, FullAfter: time.Hour, EvictAfter: time.Hour,
}

// node is one process: the product's machines, and a model of the driver.
type node struct {
	*host
	self      ownership.Process
	machine   *ownership.Machine
	authority *ownership.Authority
	ledger    *ledger.Machine
	table     *limiter.Table
	holdings  [partitions]holding
	streams   map[*node]*stream
	// waiters says what follows when a Pending finishes.
	waiters map[*ledger.Pending][]func(error)
	// idleTickets has the latest ticket of each slot that may be used again.
	idleTickets [partitions][]durable.Ticket
	storage
	sharing

	// The monotonic clock reads offset + rate × the world's time.
	offset, wallAhead time.Duration
	rate              float64
	// wake is when the machine wants a tick, and timer when the next one comes.
	wake, timer ownership.Time

	startedAt time.Duration
	stalled   bool
	postponed []func() // by a stall
}

// holding is the driver's state for a partition.
type holding struct {
	// copy and stray are the latest headers. hasStray lags while there is a backlog.
	copy     ownership.Copy
	stray    *ownership.Stray
	hasStray bool
	backlog  []func()
	// dropping counts the removals of a header that are not on disk yet.
	dropping int
	// dismissed is set while an owner's Drop may be on its way.
	dismissed bool
	// released has the time at which this node, as the owner, last stopped waiting for each replica.
	released map[ownership.ID]time.Duration
}

func newNode(h *host) *node {
	w := h.w
	n := &node{
		host: h, self: h.Process, timer: ownership.Never, startedAt: w.now,
		streams: make(map[*node]*stream), waiters: make(map[*ledger.Pending][]func(error)),
		table:  nodetable.New(limiter.TableOptions{MaxKeys: 1000, Partitions: partitions, Closed: true}),
		offset: w.upTo(time.Hour), wallAhead: w.upTo(w.skew), rate: pick(w, []float64{0.97, 1, 1.03}),
	}
	n.ledger = ledger.New(ledger.Options{Table: n.table, Partitions: partitions, Nonce: w.rand.Uint64(), MaxCalls: 1 << 15})
	n.ledger.SetPolicies(func(uint64) ledger.Policy { return ledger.Policy{SpillsTo: w.spillsTo} })
	n.load()
	n.openShare()
	n.within(choreInterval, n.chores)
	return n
}

func (n *node) clock() ownership.Time { return n.offset + time.Duration(n.rate*float64(n.w.now)) }

func (n *node) now() limiter.Instant {
	return limiter.Instant{Mono: int64(n.clock()), Wall: n.w.wall().UnixNano() + int64(n.wallAhead)}
}

func (n *node) alive() bool { return n.node == n }

func (n *node) config() *ownership.Config { return n.authority.Config(ownership.Primary) }

// within schedules do after a random time of up to d.
func (n *node) within(d time.Duration, do func()) { n.w.after(n.w.upTo(d), n, do) }

// update runs change, and then does everything that has become due.
func (n *node) update(change func()) {
	if !n.alive() {
		return
	}
	if n.stalled {
		n.postponed = append(n.postponed, change)
		return
	}
	change()
	n.sendRecords()
	n.commit()
	for _, c := range n.ledger.TakeFinished() {
		for _, then := range n.waiters[c] {
			n.w.after(0, n, func() { then(c.Err) })
		}
		delete(n.waiters, c)
	}
	if d := n.authority.Departure(); d != ownership.Staying && d != ownership.Draining {
		n.stop()
	}
	if n.alive() && n.machine.Yielded() {
		n.yield()
	}
}

// bootstrap founds a cluster, unless the node knows one.
func (n *node) bootstrap() { n.step(ownership.Bootstrap{Wall: n.now().Wall}, nil) }

func (n *node) when(c *ledger.Pending, then func(error)) { n.waiters[c] = append(n.waiters[c], then) }

// step feeds the ownership machine and carries out its output. book came with the event, or is nil.
func (n *node) step(e ownership.Event, book *ledger.Book) {
	var own []ownership.Event
	for {
		own = append(own, n.carryOut(n.machine.Step(n.clock(), e), book)...)
		if len(own) == 0 {
			break
		}
		e = own[0]
		own = own[1:]
		book = nil
	}
	before := n.config()
	n.noteReleasedReplicas(n.machine.Authority())
	n.authority = n.machine.Authority()
	if before.Epoch > 0 && n.config().Chain != before.Chain {
		n.ledger.ReplaceResets(n.now(), n.ownResets, nil) // only a stranger has any
		n.ownResets = nil
	}
	n.ledger.Follow(n.now(), n.authority)
	if n.config() != before {
		n.w.noteConfig(n.config())
	}
	n.setTimer()
}

// carryOut returns the events that the node sends to itself.
func (n *node) carryOut(out ownership.Output, book *ledger.Book) (own []ownership.Event) {
	for _, op := range out.Ops {
		if op.Scope == ownership.Primary {
			n.apply(op, book)
		}
	}
	for _, m := range out.Messages {
		if m.To.ID == n.ID {
			own = append(own, &m)
		} else {
			n.dispatch(&m)
		}
	}
	for _, request := range out.Place {
		n.within(n.w.pacing, func() { n.step(buildRing(request), nil) })
	}
	if out.Save != nil {
		n.state = *out.Save
		n.saveSoon()
	}
	if out.Reconcile != 0 {
		own = append(own, ownership.Reconciled{Serial: out.Reconcile}) // no limit is conserved
	}
	n.wake = out.Wake
	return own
}

// apply records an operation's header at once, and adds the rest to the partition's backlog.
func (n *node) apply(op ownership.Op, book *ledger.Book) {
	p := op.Partition
	h := &n.holdings[p]
	if n.w.tracer != nil {
		kind := [...]string{"open", "install", "merge", "label", "drop", "demote", "discard", "import"}[op.Kind]
		n.w.tracef("%s p%d %s: role %d, term %d, gap %d", n.Name, p, kind, op.Copy.Role, op.Copy.Term, op.Copy.Gap)
	}
	ownMerge := op.Kind == ownership.OpMerge && book == nil
	if op.Copy.Role != ownership.Owner || ownMerge {
		n.table.Close(p)
	}
	h.copy = op.Copy
	switch op.Kind {
	case ownership.OpDemote, ownership.OpImport:
		h.stray = &op.Stray
	case ownership.OpDiscard:
		h.stray = nil
		n.dropHeader(p)
	case ownership.OpInstall, ownership.OpOpen, ownership.OpLabel:
		h.dismissed = false
	case ownership.OpDrop:
		n.dropHeader(p)
	case ownership.OpMerge:
		n.w.count("merge")
		if op.Copy.Gap == ownership.AllLost {
			n.w.count("merge into a gap")
		}
	default:
	}
	hasStray := h.stray != nil
	n.later(p, func() {
		if op.Copy.Role != ownership.Owner {
			n.table.Withdraw(n.now(), p)
		}
		h.hasStray = hasStray
		n.ledger.Apply(n.now(), op, book, hasStray)
	})
	if book != nil {
		n.catchUp(p)
	}
	n.saveSoon()
}

func (n *node) later(p int, work func()) {
	n.holdings[p].backlog = append(n.holdings[p].backlog, work)
	n.within(n.w.pacing, func() { n.catchUp(p) })
}

func (n *node) catchUp(p int) {
	h := &n.holdings[p]
	for _, work := range h.backlog {
		work()
	}
	h.backlog = nil
	if h.copy.Role == ownership.Owner {
		n.table.Open(p)
	}
}

func (n *node) setTimer() {
	wake := n.wake
	if wake >= n.timer {
		return
	}
	n.timer = wake
	n.w.after(max(time.Duration(float64(wake-n.clock())/n.rate), 0)+2, n, func() {
		if n.timer != wake {
			return
		}
		n.timer = ownership.Never
		if n.clock() >= n.wake {
			n.step(ownership.Tick{}, nil)
		} else {
			n.setTimer()
		}
	})
}

const choreInterval = 150 * time.Millisecond

func (n *node) chores() {
	n.ledger.Sweep(n.now())
	n.watchDisk()
	n.reconcile()
	n.deliverEvents()
	n.completeIntents()
	n.w.after(choreInterval, n, n.chores)
}

func (n *node) deliverEvents() {
	for _, p := range n.ledger.EventPartitions() {
		events, stored := n.ledger.TakeDueEvents(n.now(), p)
		if stored == nil {
			continue
		}
		n.awaitRecord(stored, func(err error) {
			if err != nil {
				return
			}
			for _, e := range events {
				n.w.count("threshold event")
				n.w.notified[e.Subject] = true
				e.Done = ledger.AllDone
				n.ledger.ConfirmEvent(n.now(), e)
			}
		})
	}
}

// buildRing stands in for the consistent-hash ring, which is too slow to build millions of times.
func buildRing(request ownership.Place) ownership.Placed {
	homes := make([]string, partitions)
	for p := range homes {
		var highest uint64
		for _, name := range request.Names {
			if score := xxhash.Sum64String(strconv.Itoa(p) + name); score >= highest {
				homes[p] = name
				highest = score
			}
		}
	}
	return ownership.Placed{Scope: request.Scope, Version: request.Version, Homes: homes}
}
