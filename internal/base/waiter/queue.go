package waiter

import (
	"context"
	"sync"
)

// waitQueues holds a FIFO queue of waiting callers for each key. Only the head of a queue retries,
// so the rate of checks does not grow with its length. The zero value is empty.
type waitQueues struct {
	mu    sync.Mutex
	byKey map[queueKey]*waitQueue // empty queues are removed
}

type queueKey struct {
	policy, key string
	inline      uint64 // see inlineTag; 0 for configured policies
}

type waitQueue struct {
	// head is a semaphore that the first caller holds. Go wakes blocked senders in FIFO order.
	head    chan struct{}
	members int // guarded by waitQueues.mu
}

// ticket is one caller's position in a queue. The caller must call leave.
type ticket struct {
	queues *waitQueues
	key    queueKey
	queue  *waitQueue
	atHead bool
}

// enter returns a ticket for the queue of key, which it creates if necessary.
func (q *waitQueues) enter(key queueKey) *ticket {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.byKey[key]
	if queue == nil {
		if q.byKey == nil {
			q.byKey = make(map[queueKey]*waitQueue)
		}
		queue = &waitQueue{head: make(chan struct{}, 1)}
		q.byKey[key] = queue
	}
	queue.members++
	return &ticket{queues: q, key: key, queue: queue}
}

// tryHead takes the head of the queue if it is free, and reports whether t has it.
func (t *ticket) tryHead() bool {
	select {
	case t.queue.head <- struct{}{}:
		t.atHead = true
	default:
	}
	return t.atHead
}

// awaitHead blocks until t is at the head of the queue. It fails if ctx ends or s closes first.
func (t *ticket) awaitHead(ctx context.Context, s *Scheduler) error {
	select {
	case t.queue.head <- struct{}{}:
		t.atHead = true
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-s.Closing:
		return s.Closed
	}
}

// leave removes t from the queue. If t was at the head, the next caller takes over.
func (t *ticket) leave() {
	if t.atHead {
		<-t.queue.head
	}
	t.queues.mu.Lock()
	defer t.queues.mu.Unlock()
	t.queue.members--
	if t.queue.members == 0 {
		delete(t.queues.byKey, t.key)
	}
}
