package ledgersim

import (
	"cmp"
	"errors"
	"math/bits"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// An owner waits for a record, and a router for a reply, for a random time up to patience.
	patience   = 500 * time.Millisecond
	retryPause = 120 * time.Millisecond
	maxTries   = 4
)

// exchange is a call on its way to the owner, with the node's own retries.
type exchange struct {
	call limiter.Call
	// results and err are those of the last try.
	results []limiter.Result
	err     error
	// doubtful is set if a try that failed may have been applied.
	doubtful bool
	// lastSeen is when a node last worked on any of the tries.
	lastSeen time.Time
	// decisions has the times at which an owner took one of them up, whatever came of that.
	decisions []time.Time
}

func (x *exchange) admitted() bool {
	return x.err == nil && !slices.ContainsFunc(x.results, cluster.Denied)
}

func partitionOf(s limiter.Subject) int {
	p, _ := bits.Mul64(s.Point(), partitions)
	return int(p)
}

func (n *node) takeTicket(s limiter.Subject) limiter.Ticket {
	idle := &n.idleTickets[partitionOf(s)]
	if len(*idle) == 0 {
		return limiter.Ticket{Slot: n.w.rand.Uint64(), Number: 1}
	}
	ticket := (*idle)[0]
	*idle = (*idle)[1:]
	ticket.Number++
	return ticket
}

// returnTicket frees the slot of a call whose outcome is known.
func (n *node) returnTicket(call *limiter.Call) {
	p := partitionOf(call.Subject)
	n.idleTickets[p] = append(n.idleTickets[p], call.Stamp.Ticket)
}

// route tries a call until an owner decides it, or the node gives up.
func (n *node) route(x *exchange, done func()) {
	triesLeft := 1 + n.w.rand.IntN(maxTries)
	var try func()
	try = func() {
		n.ask(x, func(results []limiter.Result, err error) {
			x.results = results
			x.err = err
			x.doubtful = x.doubtful || errors.Is(err, cluster.ErrInDoubt)
			triesLeft--
			if err == nil || triesLeft == 0 {
				done()
				return
			}
			if x.doubtful {
				n.w.count("retry of a call in doubt")
			}
			n.within(retryPause, try)
		})
	}
	try()
}

// locate follows the redirects for a partition. It returns nil if they lead nowhere.
func (n *node) locate(p int) *node {
	at := n
	for range 3 {
		d := at.authority.Decide(p, ownership.Durable, at.clock())
		if d.Mode != ownership.Redirect || at.stalled {
			return at
		}
		at = n.w.process(d.To)
		if at == nil {
			break
		}
	}
	return nil
}

// ask makes one try, and calls answer once.
func (n *node) ask(x *exchange, answer func([]limiter.Result, error)) {
	call := x.call // the try can arrive after x has moved on
	owner := n.locate(partitionOf(call.Subject))
	if owner == nil {
		n.w.after(0, n, func() { answer(nil, limiter.ErrElsewhere) })
		return
	}
	answered := false
	once := func(results []limiter.Result, err error) {
		if !answered {
			answered = true
			answer(results, err)
		}
	}
	n.carry(owner, func() {
		reply := func(results []limiter.Result, err error) {
			owner.carry(n, func() { once(results, err) })
		}
		if cluster.Durable(&call) {
			owner.decide(x, &call, reply)
		} else {
			owner.decideInMemory(&call, reply)
		}
	})
	if owner != n {
		n.within(patience, func() { once(nil, cluster.ErrInDoubt) })
	}
}

// askEach makes one try at each job, and calls done after the last answer.
func (n *node) askEach(jobs []limiter.Job, done func()) {
	open := len(jobs)
	for i := range jobs {
		job := &jobs[i]
		n.ask(&exchange{call: *job.Call}, func(results []limiter.Result, err error) {
			copy(job.Results, results)
			job.Err = err
			open--
			if open == 0 {
				done()
			}
		})
	}
}

// carry takes a request or a reply to another node.
func (n *node) carry(to *node, arrive func()) {
	w := n.w
	switch {
	case to == n:
		w.after(0, n, arrive)
	case to.side != n.side || w.rand.Float64() < w.loss:
		w.count("lost request or reply")
	case w.rand.Float64() < w.loss:
		w.count("late request or reply")
		w.quietAt = max(w.quietAt, w.now+2*patience)
		to.within(2*patience, arrive)
	default:
		to.within(w.latency, arrive)
	}
}

// decideInMemory is a node's part of a try at a call without durable limits.
func (n *node) decideInMemory(call *limiter.Call, reply func([]limiter.Result, error)) {
	results := make([]limiter.Result, len(call.Charges))
	n.await(func() error {
		confirmed, err := n.owner.Do(call, results)
		if confirmed != nil {
			n.traceCall("decides", call, results, err)
			err = confirmed(n.w.upTo(patience))
			if err != nil {
				n.w.count("unconfirmed charge")
			}
		}
		if err == nil && call.Op == limiter.Confirm && call.Purpose == limiter.ForReconcile {
			n.w.count("report of spent escrow")
		}
		if call.Op != limiter.Peek {
			n.traceCall("finishes", call, results, err)
		}
		return err
	}, func(err error) { reply(results, err) })
}

// decide is the owner's part of a try at a durable call.
func (n *node) decide(x *exchange, call *limiter.Call, reply func([]limiter.Result, error)) {
	if n.Diskless() {
		n.w.count("call at an owner without a disk")
	}

	// The ledger may decide a call again after a wait. It then waits again, unless it denies the call.
	var decision ownership.Decision
	var decidedAt time.Duration
	noteDecision := func() {
		decision = n.authority.Decide(partitionOf(call.Subject), ownership.Durable, n.clock())
		decidedAt = n.w.now
		x.lastSeen = n.w.wall()
		if call.Op != limiter.Hold {
			x.decisions = append(x.decisions, x.lastSeen)
		}
	}

	results := make([]limiter.Result, len(call.Charges))
	n.await(func() error {
		x.lastSeen = n.w.wall()
		stored, err := n.owner.Do(call, results)
		n.traceCall("decides", call, results, err)
		if stored == nil {
			if err == nil {
				noteDecision()
			}
			return err
		}

		n.current.onWait = noteDecision
		err = stored(n.w.upTo(patience))
		n.traceCall("finishes", call, results, err)
		if err != nil {
			n.w.count("failed record")
		} else if call.Op != limiter.Hold && !slices.ContainsFunc(results, cluster.Denied) {
			n.checkStored(call, &decision, decidedAt)
		}
		return err
	}, func(err error) { reply(results, err) })
}

func (n *node) traceCall(verb string, call *limiter.Call, results []limiter.Result, err error) {
	if n.w.tracer == nil || errors.Is(err, limiter.ErrElsewhere) {
		return
	}
	op := [...]string{
		limiter.Take: "take", limiter.Reset: "reset", limiter.Hold: "hold", limiter.Confirm: "confirm",
		limiter.Cancel: "cancel", limiter.Settle: "settle", limiter.Refund: "void", limiter.Adjust: "adjust", limiter.Peek: "peek",
	}[call.Op]
	stamp := cmp.Or(call.Stamp, new(limiter.Stamp))
	if stamp.Probe {
		op = "probe"
	}
	ticket := stamp.Ticket
	n.w.tracef("%s p%d k%d %s %s of %d (id %d, ticket %04x/%d, purpose %d): denied %t, repeated %t, used %d and %d, %v",
		n.Name, partitionOf(call.Subject), call.Subject.Hi, verb, op, call.Charges[0].Cost, call.ID.Lo, uint16(ticket.Slot), ticket.Number,
		call.Purpose, slices.ContainsFunc(results, cluster.Denied), results[0].Repeated, used(&results[0]), used(&results[len(results)-1]), err)
}

func used(r *limiter.Result) int64 { return r.Limit - r.Remaining + r.Excess }
