package fastserve

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/sched"
)

const (
	// perTurn is how many small requests each processor serves in a turn: about 1 ms of work.
	// A forwarded check waits for a turn at its owner, and for another before its answer is read.
	perTurn = 32
	// minActive is how many small requests each processor may have active, whatever the deadline.
	// As many more start after each maxDelay without room.
	minActive = 128
	// bytesPerRequest is how much of a batch takes about as long as a small request.
	bytesPerRequest = 512
	// activeCost is the time that an active request may add to the wait of the others on a busy
	// processor. It makes 128 requests fit in 50 ms.
	activeCost = 390 * time.Microsecond
	// maxDelay bounds the wait for room, so that a silent peer cannot stop the other requests.
	maxDelay = 50 * time.Millisecond
)

// turns keeps clients from starving the rest of the process.
//
// The runtime serves ready sockets in order, so a message from a peer would wait behind a request
// from each busy client. With enough clients, forwarded checks would miss their deadline, and then
// the node would lose its leases. So requests are served in turns of bounded size. Between two
// turns, the runtime runs all goroutines whose sockets are ready, and those of clients only join
// a queue. A turn also waits until enough earlier requests have been answered, so that the excess
// waits here, where the cluster's deadline has not begun.
type turns struct {
	left   atomic.Int64 // of this turn, in small requests; negative while any wait
	active atomic.Int64 // small requests between wait and done
	// maxActive bounds active, for each processor.
	maxActive int64

	mu      sync.Mutex
	queue   []waiter
	running bool // run is active

	poller sched.Poller
}

type waiter struct {
	cost  int64
	ready chan<- struct{}
}

func newTurns(deadline time.Duration) *turns {
	return &turns{maxActive: max(int64(deadline/activeCost), minActive), poller: sched.NewPoller()}
}

// close releases the poller. Later turns follow each other without a pause.
func (t *turns) close() { t.poller.Close() }

// wait returns when a request of size bytes may be served. ready must be an empty channel of
// capacity 1. The caller must call done when it has served the request.
func (t *turns) wait(size int, ready chan struct{}) {
	cost := costOf(size)
	defer t.active.Add(cost)
	if t.left.Add(-cost) >= 0 {
		return
	}
	t.mu.Lock()
	t.queue = append(t.queue, waiter{cost, ready})
	if !t.running {
		t.running = true
		go t.run()
	}
	t.mu.Unlock()
	<-ready
}

func (t *turns) done(size int) { t.active.Add(-costOf(size)) }

func costOf(size int) int64 { return int64(1 + size/bytesPerRequest) }

// run starts turns until no request waits.
func (t *turns) run() {
	t.poller.Wait()
	for t.next(t.awaitRoom()) {
		t.poller.Wait()
	}
}

// awaitRoom returns the size of the next turn.
func (t *turns) awaitRoom() int64 {
	processors := int64(runtime.GOMAXPROCS(0))
	for began := time.Now(); time.Since(began) < maxDelay; time.Sleep(100 * time.Microsecond) {
		if room := t.maxActive*processors - t.active.Load(); room >= perTurn*processors/4 {
			return min(room, perTurn*processors)
		}
	}
	return minActive * processors
}

// next starts a turn of the given size, and reports whether requests are left for another.
func (t *turns) next(left int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ; left > 0 && len(t.queue) > 0; t.queue = t.queue[1:] {
		left -= t.queue[0].cost
		t.queue[0].ready <- struct{}{}
	}
	t.running = len(t.queue) > 0
	if !t.running {
		t.left.Store(left)
	}
	return t.running
}
