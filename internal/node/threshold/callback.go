package threshold

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/policy"
)

// maxQueuedEvents bounds the events that wait for the callback. Further ones are refused.
const maxQueuedEvents = 20_000

// callbackQueue is the Receiver that calls the application's callback, for one event at a time.
type callbackQueue struct {
	callback func(policy.ThresholdEvent) // may be nil
	withKeys bool
	log      *slog.Logger
	lines    logsample.Sampler[string]

	mu    sync.Mutex
	queue []queuedEvent
	// drained is nil unless a goroutine is calling the callback, and is closed when that ends.
	drained chan struct{}
}

type queuedEvent struct {
	event policy.ThresholdEvent
	done  func()
}

func (q *callbackQueue) WantsThresholds() bool { return q.callback != nil }

func (q *callbackQueue) ThresholdKeys() bool { return q.withKeys }

func (q *callbackQueue) Threshold(event policy.ThresholdEvent) { q.TrackThreshold(event, func() {}) }

func (q *callbackQueue) TrackThreshold(event policy.ThresholdEvent, done func()) bool {
	if !q.withKeys {
		event.Key = ""
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) == maxQueuedEvents {
		q.warnDropped(&event)
		return false
	}
	q.queue = append(q.queue, queuedEvent{event, done})
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	return true
}

func (q *callbackQueue) warnDropped(event *policy.ThresholdEvent) {
	const message = "threshold event dropped: OnThreshold is too slow"
	if skipped, due := q.lines.Due(message, time.Now()); due {
		q.log.Warn(message, "policy", event.Policy, "key", event.Fingerprint, "threshold", event.Threshold, "more_since_last_line", skipped)
	}
}

// drain calls the callback until the queue is empty.
func (q *callbackQueue) drain() {
	q.mu.Lock()
	for len(q.queue) > 0 {
		next := q.queue[0]
		q.queue = q.queue[1:]
		q.mu.Unlock()
		q.callback(next.event)
		next.done()
		q.mu.Lock()
	}
	close(q.drained)
	q.queue = nil
	q.drained = nil
	q.mu.Unlock()
}

// wait returns once the callback has handled the queued events, or ctx has ended.
func (q *callbackQueue) wait(ctx context.Context) error {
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
