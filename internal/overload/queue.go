package overload

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

// The sizes of the windows, in calls for each processor, with the default deadline.
const (
	windowSize = 512
	// bulkWindowSize is for batches that are not stored, whose calls are cheaper than others.
	bulkWindowSize = 8192
)

// QueueOptions configures a Queue. Every field but Poll is required.
type QueueOptions struct {
	// Processors is GOMAXPROCS.
	Processors int
	// Deadline is how long a call waits for other nodes.
	Deadline time.Duration
	// MaxWaiting bounds the checks that wait, and so their memory. One flow can use half of it.
	MaxWaiting int
	// Poll returns when the runtime has noticed all sockets that are ready. If it is nil, checks never
	// wait for a turn, which suits a node without peers.
	Poll func()
}

// Queue is where a node's checks wait before they start. It is safe for concurrent use.
type Queue struct {
	options QueueOptions
	meter   *Meter
	turns   turns

	single, singleStored *window
	bulk, bulkStored     *window

	refused atomic.Uint64

	mu      sync.Mutex
	waiting int          // checks
	byFlow  map[flow]int // the same for each flow that has any
}

// NewQueue returns an empty Queue.
func NewQueue(o QueueOptions) *Queue {
	// A longer deadline is for a slower network, which needs more calls in flight for the same rate.
	scale := o.Processors * max(int(o.Deadline/timing.Deadline), 1)
	meter := new(Meter)
	newWindow := func(size int, slowAfter time.Duration) *window {
		return &window{size: size * scale, initialLimit: size * scale, deadline: o.Deadline, slowAfter: slowAfter, meter: meter}
	}

	// Batches back off sooner, because single checks wait behind them at the owner.
	singleSlowAfter := o.Deadline / 2
	bulkSlowAfter := o.Deadline / 4

	// A lane learns that its calls are slow only when they end. On nodes with little CPU, a whole window of
	// batches would by then have delayed heartbeats and single checks. So these start slowly, as TCP does.
	bulk := newWindow(bulkWindowSize, bulkSlowAfter)
	bulk.initialLimit = bulk.size / 4
	bulkStored := newWindow(windowSize, bulkSlowAfter)
	bulkStored.initialLimit = bulkStored.size / 8

	q := &Queue{
		options:      o,
		meter:        meter,
		turns:        turns{size: workPerTurn * o.Processors, poll: o.Poll, meter: meter},
		single:       newWindow(windowSize, singleSlowAfter),
		singleStored: newWindow(windowSize, singleSlowAfter),
		bulk:         bulk,
		bulkStored:   bulkStored,
		byFlow:       make(map[flow]int),
	}
	q.turns.started = q.started
	return q
}

// started returns the number of requests that have calls in flight.
func (q *Queue) started() int {
	return q.single.started() + q.singleStored.started() + q.bulk.started() + q.bulkStored.started()
}

// TryEnter reports whether the checks of d may start at once, and then fills the zero permit p.
// Otherwise the caller should call [Queue.Wait].
func (q *Queue) TryEnter(d *Demand, p *Permit) bool {
	if q.turns.poll != nil && !q.turns.tryEnter(d.requests()) {
		return false
	}
	return d.calls == 0 || q.windowFor(d).tryEnter(d, p)
}

func (q *Queue) windowFor(d *Demand) *window {
	switch {
	case d.isBulk() && d.stored:
		return q.bulkStored
	case d.isBulk():
		return q.bulk
	case d.stored:
		return q.singleStored
	}
	return q.single
}

// reserve counts the checks of d as waiting, and reports whether there was room for them.
func (q *Queue) reserve(d *Demand) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	f := flowOf(d)
	free := q.options.MaxWaiting - q.waiting
	if q.byFlow[f] >= free { // as in lane.hasRoom
		return false
	}
	q.turns.callers.Add(1)
	q.waiting += d.Checks
	q.byFlow[f] += d.Checks
	return true
}

// unreserve undoes reserve.
func (q *Queue) unreserve(d *Demand) {
	q.mu.Lock()
	defer q.mu.Unlock()
	f := flowOf(d)
	q.turns.callers.Add(-1)
	q.waiting -= d.Checks
	q.byFlow[f] -= d.Checks
	if q.byFlow[f] == 0 {
		delete(q.byFlow, f)
	}
}

// Meter returns the meter to which q reports why checks wait.
func (q *Queue) Meter() *Meter { return q.meter }

// Waiting returns the number of checks that wait.
func (q *Queue) Waiting() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting
}

// Refused returns the number of checks that have got [ErrOverloaded].
func (q *Queue) Refused() uint64 { return q.refused.Load() }

// Permit stands for calls in flight. The zero value stands for none.
type Permit struct {
	lane       *lane
	calls      int
	reductions int       // that of the lane when the calls started
	started    time.Time // zero unless they have waited
}

// Held reports whether p must be released.
func (p *Permit) Held() bool { return p.lane != nil }

// Release ends the calls of p, if it has any. answered says whether their owners have answered in time.
func (p *Permit) Release(answered bool) {
	if p.Held() {
		p.lane.window.leave(p, answered)
		*p = Permit{}
	}
}
