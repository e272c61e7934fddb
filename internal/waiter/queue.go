package waiter

import (
	"container/list"
	"context"
	"sync"
)

// waitQueues holds a FIFO queue of waiting callers for each key. Only the head of a queue retries,
// so the rate of checks does not grow with its length. The zero value is empty.
type waitQueues struct {
	mu    sync.Mutex              // guards the queues and their tickets too
	byKey map[queueKey]*waitQueue // a queue is removed with its last ticket
}

type queueKey struct {
	policy, key string
	inline      uint64 // see inlineTag; 0 for configured policies
}

type waitQueue struct {
	// line holds the tickets that wait to be admitted. The first is the head.
	line list.List
	// tickets counts those in the line, and those that have stepped out of it but not yet left.
	tickets int
	// forecasts has an entry for each set of limits that a ticket with units has.
	forecasts map[limitsID]*forecast
	// places counts the tickets that hold a place, and placeFreed tells the head that one has left.
	places     int
	placeFreed chan struct{}
}

// ticket is one caller's position in a queue. The caller must call leave.
type ticket struct {
	queues *waitQueues
	key    queueKey
	queue  *waitQueue
	// inLine is nil once the ticket has stepped out of the line.
	inLine *list.Element
	// called receives nil when the ticket reaches the head, or the error with which it is turned away.
	called chan error

	demand   demand
	hasPlace bool
}

// enter returns a ticket for the queue of key, which it creates if necessary, and reports whether
// the ticket is at the head. If not, the caller must call awaitHead.
func (q *waitQueues) enter(key queueKey, d demand) (t *ticket, atHead bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.byKey[key]
	if queue == nil {
		if q.byKey == nil {
			q.byKey = make(map[queueKey]*waitQueue)
		}
		queue = new(waitQueue)
		q.byKey[key] = queue
	}
	queue.tickets++

	t = &ticket{queues: q, key: key, queue: queue, demand: d}
	atHead = queue.line.Len() == 0
	if !atHead {
		t.called = make(chan error, 1)
	}
	t.inLine = queue.line.PushBack(t)
	t.joinForecastLocked()
	return t, atHead
}

// awaitHead blocks until t is at the head of the queue. It fails if t cannot be served before its
// deadline, or if ctx ends or s closes first.
func (t *ticket) awaitHead(ctx context.Context, s *Scheduler) error {
	select {
	case err := <-t.called:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-s.Closing:
		return s.Closed
	}
}

// stepOut takes t out of the line. If t was at the head, the next caller takes over.
func (t *ticket) stepOut() {
	t.queues.mu.Lock()
	defer t.queues.mu.Unlock()
	t.stepOutLocked()
}

func (t *ticket) stepOutLocked() {
	if t.inLine == nil {
		return
	}
	wasHead := t.isHeadLocked()
	t.queue.line.Remove(t.inLine)
	t.inLine = nil
	if next := t.queue.line.Front(); wasHead && next != nil {
		next.Value.(*ticket).called <- nil
	}
}

func (t *ticket) isHeadLocked() bool { return t.inLine != nil && t.inLine == t.queue.line.Front() }

// leave gives up all that t has of the queue. It may be called more than once.
func (t *ticket) leave() {
	t.queues.mu.Lock()
	defer t.queues.mu.Unlock()
	if t.queue == nil {
		return
	}
	t.stepOutLocked()
	t.leaveForecastLocked()
	t.freePlaceLocked()
	t.queue.tickets--
	if t.queue.tickets == 0 {
		delete(t.queues.byKey, t.key)
	}
	t.queue = nil
}
