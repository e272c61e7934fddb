package overload

import (
	"slices"
	"sync"
	"time"
)

// lanesPerWindow is a prime, so that every node counts in the choice of a lane. With more than seven
// nodes, different sets of nodes can share a lane.
const lanesPerWindow = 251

// window bounds the calls of one kind that are in flight. A group of calls starts as a whole, so the last
// group can exceed the size.
//
// Invariants:
//
//   - inFlight is the sum of that of the lanes.
//   - blocked holds exactly the lanes that have waiters, and none of them has room.
//   - The meter counts the window as full unless blocked is empty.
type window struct {
	size int
	// initialLimit is the limit of a lane that was idle.
	initialLimit int
	deadline     time.Duration
	// slowAfter is the duration of a call from which its lane gets a lower limit.
	slowAfter time.Duration
	meter     *Meter

	mu       sync.Mutex
	inFlight int
	permits  int                   // the requests that the calls in flight belong to
	lanes    [lanesPerWindow]*lane // nil until used
	blocked  []*lane               // the next to be served first
}

// blockLocked adds a lane to the end of blocked.
func (n *window) blockLocked(l *lane) {
	if len(n.blocked) == 0 {
		n.meter.AddFullWindows(1)
	}
	n.blocked = append(n.blocked, l)
}

// unblockLocked removes blocked[i].
func (n *window) unblockLocked(i int) {
	n.blocked = slices.Delete(n.blocked, i, i+1)
	if len(n.blocked) == 0 {
		n.meter.AddFullWindows(-1)
	}
}

func (n *window) laneLocked(d *Demand) *lane {
	i := d.nodes % lanesPerWindow
	if n.lanes[i] == nil {
		n.lanes[i] = &lane{window: n, limit: n.initialLimit}
	}
	return n.lanes[i]
}

// started returns the number of requests that have calls in flight.
func (n *window) started() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.permits
}

// tryEnter fills p and reports true if there is room for d.
func (n *window) tryEnter(d *Demand, p *Permit) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.laneLocked(d)
	if !l.hasRoom() {
		return false
	}
	*p = l.start(d.calls)
	return true
}

// join queues w, and reports whether that was necessary. If not, w has its permit.
func (n *window) join(w *waiter) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.laneLocked(&w.demand)
	if l.hasRoom() {
		w.permit = l.start(w.demand.calls)
		return false
	}

	w.joined = time.Now()
	if l.waiting.empty() {
		l.quietSince = w.joined
		n.blockLocked(l)
	}
	l.waiting.push(w)
	return true
}

// withdraw takes w out of the queue. It reports false if w has just got its permit.
func (n *window) withdraw(w *waiter) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.laneLocked(&w.demand)
	if !l.waiting.remove(w) {
		return false
	}
	if l.waiting.empty() {
		n.unblockLocked(slices.Index(n.blocked, l))
	}
	l.resetIfIdle()
	return true
}

// isSilent reports whether w waits for nodes that do not answer, and not for nodes that are busy.
func (n *window) isSilent(w *waiter) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.laneLocked(&w.demand)
	if l.inFlight == 0 || l.quietSince.After(w.joined) {
		return false
	}
	// A caller with a very short deadline can fall between two answers of a busy owner.
	return time.Since(l.quietSince) >= n.deadline/4+n.meter.Refresh().Slack()
}

// leave ends the calls of p, and starts those that then fit.
func (n *window) leave(p *Permit, answered bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var now time.Time
	if len(n.blocked) > 0 { // an idle node does not read the clock
		now = time.Now()
	}

	l := p.lane
	l.failing = !answered
	if answered {
		l.quietSince = now
	}
	if !l.waiting.empty() {
		l.adapt(p, now)
	}

	l.inFlight -= p.calls
	n.inFlight -= p.calls
	n.permits--
	l.resetIfIdle()
	n.startWaitersLocked(now)
}

// startWaitersLocked serves the blocked lanes in rotation, until none has room.
func (n *window) startWaitersLocked(now time.Time) {
	for {
		i := slices.IndexFunc(n.blocked, (*lane).hasRoom)
		if i < 0 {
			return
		}

		l := n.blocked[i]
		l.startNext(now)
		if !l.waiting.empty() {
			n.blockLocked(l)
		}
		n.unblockLocked(i)
	}
}
