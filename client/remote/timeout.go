package remote

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// A process whose goroutines wait for a processor sends its requests and reads their responses late. That
// says nothing about the server, so a timeout that ends in such a process gets the slack of its load first.

// errTimeout is the cause when the pool's own time limit ends an attempt.
var errTimeout = fmt.Errorf("no response in time: %w", context.DeadlineExceeded)

// timeout is a timer that allows for the scheduling delay of the process.
type timeout struct {
	pool *Pool
	// parts divides the slack, so that an attempt leaves some of it to those that follow.
	parts  int
	expire func()

	mu      sync.Mutex
	timer   *time.Timer
	due     time.Time
	granted time.Duration // the slack that has been added so far
	ended   bool
}

// afterTimeout calls expire in its own goroutine after d, plus one of so many parts of the slack.
func (p *Pool) afterTimeout(d time.Duration, parts int, expire func()) *timeout {
	t := &timeout{pool: p, parts: parts, expire: expire, due: time.Now().Add(d)}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(d, t.extendOrExpire)
	return t
}

// extendOrExpire runs when the timer fires.
func (t *timeout) extendOrExpire() {
	t.mu.Lock()
	late := time.Since(t.due)
	t.mu.Unlock()

	// The probe waits for a processor, so it must not hold the lock that stop needs.
	slack := t.pool.options.Meter.Probe(late).Slack()
	if expired := t.grant(slack / time.Duration(t.parts)); expired {
		t.expire()
	}
}

// grant restarts the timer if slack is more than has been added so far. Otherwise it ends the timeout, and
// reports that the caller must call expire.
func (t *timeout) grant(slack time.Duration) (expired bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended {
		return false // stop was called after the timer had fired
	}
	more := slack - t.granted
	if more <= 0 {
		t.ended = true
		return true
	}
	t.granted = slack
	t.due = time.Now().Add(more)
	t.timer.Reset(more)
	return false
}

// stop reports whether it has kept the timeout from expiring.
func (t *timeout) stop() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	running := !t.ended
	t.ended = true
	t.timer.Stop()
	return running
}

// withTimeout returns a context that ends with the cause errTimeout after d, plus the slack.
func (p *Pool) withTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	t := p.afterTimeout(d, 1, func() { cancel(errTimeout) })
	return ctx, func() {
		t.stop()
		cancel(nil)
	}
}
