package overload

import (
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// workPerTurn is how many requests each processor serves in a turn: about 1 ms of work.
	workPerTurn = 32
	// idlePoll is the longest that a poll takes if no other goroutine runs meanwhile.
	idlePoll = 50 * time.Microsecond
	// maxYield bounds the pause between two turns, because an application may never be idle.
	maxYield = 40 * time.Millisecond
	// workPerSample is how many requests there are for each one that looks at the backlog.
	workPerSample = 32
	// probeInterval is the least time between two probes.
	probeInterval = 10 * time.Millisecond
	// The process is backlogged if a probe has waited for maxLag, and either behind maxOvertaken requests
	// or while maxOpen are unanswered. Time alone would take a throttled container with little traffic for
	// an overloaded one. The numbers do not grow with the processors, of which a container may get only a
	// small part.
	maxLag       = 30 * time.Millisecond
	maxOvertaken = 5 * workPerSample
	maxOpen      = 96
	// maxRequestCost is more than a request takes of a processor. A lag that the requests cannot explain at
	// that cost comes from the application's own work. Turns would not shorten it, and would add it to each check.
	maxRequestCost = time.Millisecond
	// turnsLinger is how long turns go on after many requests have waited. A flood comes in waves, and
	// a probe notices a wave only when much of it has started.
	turnsLinger = time.Second
)

// turns keeps clients from starving the rest of the process.
//
// The runtime serves ready sockets in order, so a message from a peer waits behind a request from each
// busy client. With enough clients, forwarded checks would miss their deadline, and then the node would
// lose its ownership lease. A window does not prevent that, because a check of a local key never blocks.
//
// A probe measures how long a ready socket waits. If that is too long, checks start in turns of bounded
// size. Between two turns, the runtime runs all goroutines whose sockets are ready, and those of clients
// only join the queue. Turns end when few requests have waited for a while.
//
// Invariant: singles and batches are empty unless both backlogged and polling are set.
type turns struct {
	size    int        // the work of one turn
	poll    func()     // see Options.Poll
	started func() int // counts the requests that have calls in flight
	meter   *Meter

	backlogged atomic.Bool // changes only under mu
	_          [64]byte    // every check reads backlogged, so keep the fields that change off its cache line

	callers atomic.Int64 // the requests that wait, also in a window

	mu        sync.Mutex
	polling   bool      // run is active
	probedAt  time.Time // when the latest poll began
	crowdedAt time.Time // when a turn last found many requests waiting
	overtaken int       // an estimate of the work that has started since probedAt
	left      int       // the work that the latest turn may still start; negative if it has started too much

	singles, batches fairQueue
}

// tryEnter reports whether work may start without a turn.
func (t *turns) tryEnter(work int) bool {
	if t.backlogged.Load() {
		return false
	}
	// A shared count of requests would make the processors contend for it.
	if int(rand.Uint32()%workPerSample) < work { //nolint:gosec // it is no secret
		t.sample(max(work, workPerSample))
	}
	return true
}

// sample starts a probe, or sees whether the current one is overdue. work is what the sample stands for.
func (t *turns) sample(work int) {
	if !t.mu.TryLock() {
		return // another sample is doing the same
	}
	defer t.mu.Unlock()

	age := time.Since(t.probedAt)
	switch {
	case t.polling:
		t.overtaken += work
		causedByRequests := t.overtaken >= max(maxOvertaken, requestsIn(age))
		if age >= maxLag && causedByRequests {
			t.backlogged.Store(true)
			t.meter.NoteTurn()
		}
	case age >= probeInterval:
		t.startPollingLocked()
	}
}

func (t *turns) startPollingLocked() {
	t.polling = true
	t.probedAt = time.Now()
	t.overtaken = 0
	go t.run()
}

// run makes one probe, and then starts turns for as long as checks wait.
func (t *turns) run() {
	t.meter.TimePoll(t.poll)
	for t.startTurn() {
		t.meter.TimePoll(t.poll) // the checks of the turn run
		t.yieldToStartedWork()
	}
}

// yieldToStartedWork returns when nothing else is ready to run, or after maxYield. A durable call or a handoff
// takes dozens of steps, and would otherwise wait for a whole turn at each of them.
func (t *turns) yieldToStartedWork() {
	for end := time.Now().Add(maxYield); ; {
		began := time.Now()
		t.meter.TimePoll(t.poll)
		now := time.Now()
		if now.Sub(began) < idlePoll || now.After(end) {
			return
		}
	}
}

// startTurn lets the next checks start, and reports whether any are left for another turn.
func (t *turns) startTurn() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	lag := now.Sub(t.probedAt)
	if lag >= maxLag && t.open() >= max(maxOpen, requestsIn(lag)) {
		// Few requests overtake a probe once calls are late, because their clients are all waiting. The
		// retries of those calls would then keep the processor busy for as long as the flood lasts.
		t.backlogged.Store(true)
		t.crowdedAt = now
	}
	if t.backlogged.Load() {
		t.meter.NoteTurn()
	}
	t.probedAt = now

	// A batch can be larger than a turn, and the following turns make up for that.
	size := max(t.size, requestsIn(lag))
	t.left = min(t.left, 0) + size
	// A few busy clients would keep the turns going for ever, although they delay nobody much.
	callers := int(t.callers.Load())
	if callers > size && t.backlogged.Load() {
		t.crowdedAt = now
	}
	if callers <= t.size {
		t.left = math.MaxInt
	}

	// Single checks get half of every turn, even of one that makes up for a batch.
	t.startLocked(&t.singles, size/2)
	t.startLocked(&t.batches, t.left)
	t.startLocked(&t.singles, t.left)

	if t.singles.empty() && t.batches.empty() {
		t.backlogged.Store(now.Sub(t.crowdedAt) < turnsLinger)
		t.polling = false
		t.left = 0
	}
	return t.polling
}

// startLocked wakes waiters of q until they amount to the given work.
func (t *turns) startLocked(q *fairQueue, work int) {
	for work > 0 && !q.empty() {
		w := q.popOldest()
		work -= w.demand.work()
		t.left -= w.demand.work()
		w.wake()
	}
}

func (t *turns) queueForLocked(w *waiter) *fairQueue {
	if w.demand.isBulk() {
		return &t.batches
	}
	return &t.singles
}

// open returns the number of requests that wait, in the queue or for their calls.
func (t *turns) open() int { return int(t.callers.Load()) + t.started() }

// requestsIn returns the fewest requests that can have caused a lag.
func requestsIn(lag time.Duration) int { return int(lag / maxRequestCost) }

// join queues w, and reports whether that was necessary.
func (t *turns) join(w *waiter) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.backlogged.Load() {
		return false
	}
	t.queueForLocked(w).push(w)
	if !t.polling {
		t.startPollingLocked()
	}
	return true
}

// withdraw takes w out of the queue. It reports false if w has just been woken.
func (t *turns) withdraw(w *waiter) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.queueForLocked(w).remove(w)
}
