package decide

import (
	"context"
	"log/slog"
	"sync"

	"github.com/murmurate/murmurate/policy"
)

// maxQueuedEvents bounds the events that wait for the callback. Further ones are dropped.
const maxQueuedEvents = 20_000

// Events passes threshold events to the observer, and queues them for the application's callback.
// It is safe for concurrent use.
type Events struct {
	observer     ThresholdObserver           // may be nil
	callback     func(policy.ThresholdEvent) // may be nil
	callbackKeys bool
	warnings     warnings

	mu    sync.Mutex
	queue []policy.ThresholdEvent
	// drained is nil unless a goroutine is calling the callback, and is closed when that ends.
	drained chan struct{}
}

// NewEvents returns the Events of a node. observer and callback may be nil. The callback gets keys
// only if withKeys is set.
func NewEvents(observer Observer, callback func(policy.ThresholdEvent), withKeys bool, log *slog.Logger) *Events {
	q := &Events{callback: callback, callbackKeys: withKeys, warnings: warnings{log: log}}
	q.observer, _ = observer.(ThresholdObserver)
	return q
}

// wantsKeys reports whether any receiver has opted in to keys.
func (q *Events) wantsKeys() bool {
	return q.callbackKeys || q.observer != nil && q.observer.ThresholdKeys()
}

// publish hands event to its receivers without blocking.
func (q *Events) publish(event policy.ThresholdEvent) {
	if q.observer != nil {
		q.observer.Threshold(event)
	}
	if q.callback == nil {
		return
	}
	if !q.callbackKeys {
		event.Key = ""
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) == maxQueuedEvents {
		q.warnings.eventDropped(&event)
		return
	}
	q.queue = append(q.queue, event)
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
}

// drain calls the callback until the queue is empty.
func (q *Events) drain() {
	q.mu.Lock()
	for len(q.queue) > 0 {
		event := q.queue[0]
		q.queue = q.queue[1:]
		q.mu.Unlock()
		q.callback(event)
		q.mu.Lock()
	}
	close(q.drained)
	q.queue, q.drained = nil, nil
	q.mu.Unlock()
}

// Wait returns once the callback has handled the queued events, or ctx has ended.
func (q *Events) Wait(ctx context.Context) error {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return nil
	}
	select {
	case <-drained:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
