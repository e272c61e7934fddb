package webhook

import (
	"bytes"
	"context"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/policy"
)

const (
	// maxPending bounds the undelivered events. Further ones are dropped.
	maxPending = 20_000
	// workers is the most requests in flight.
	workers = 16
	// The wait between attempts doubles from minBackoff to maxBackoff.
	minBackoff = time.Second
	maxBackoff = 10 * time.Minute
	// maxAge is the age from which an event that fails is not retried.
	maxAge = 24 * time.Hour
	// lastAttempts is the longest that Close waits for the receiver.
	lastAttempts = 2 * time.Second
)

// Options configures a Sender.
type Options struct {
	Endpoint Endpoint
	// DataDir is where undelivered events are saved. Empty: they end with the process.
	DataDir string
	// Transport replaces the network, for tests.
	Transport http.RoundTripper
	// Logger is required.
	Logger *slog.Logger
}

// Sender delivers events to an endpoint. It is safe for concurrent use.
type Sender struct {
	endpoint atomic.Pointer[Endpoint] // never nil
	client   *http.Client
	dataDir  string
	log      *slog.Logger
	lines    logsample.Sampler[string] // by message

	// due holds the deliveries that wait for a worker. It has room for all that are pending.
	due     chan *delivery
	stop    context.CancelFunc
	stopped chan struct{} // closed after the last save

	mu      sync.Mutex
	pending map[string]*delivery // by event ID
	active  int                  // deliveries that are due or in flight
	idle    chan struct{}        // closed while active is 0
	unsaved bool                 // pending has changed since the last save
	totals  totals
}

// delivery is an event that is due, in flight or waiting for its next attempt.
type delivery struct {
	message message
	backoff time.Duration
	retry   *time.Timer // nil until an attempt has failed
}

// New returns a Sender, which queues events until [Sender.Start].
func New(o Options) *Sender {
	s := &Sender{
		client: newClient(o.Transport), dataDir: o.DataDir, log: o.Logger, pending: make(map[string]*delivery),
		due: make(chan *delivery, maxPending), stopped: make(chan struct{}), idle: make(chan struct{}),
	}
	close(s.idle)
	s.endpoint.Store(&o.Endpoint)
	return s
}

// Start loads the saved events and begins to deliver. The node must have locked the data directory.
func (s *Sender) Start() {
	s.load()
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	var running sync.WaitGroup
	for range workers {
		running.Go(func() { s.work(ctx) })
	}
	go func() {
		defer close(s.stopped)
		s.saveRegularly(ctx)
		running.Wait()
		s.retryNow() // stops the timers
		s.client.CloseIdleConnections()
		s.saveAtExit()
	}()
}

// Close tries the undelivered events once more, for at most half of ctx's time, and saves the rest.
func (s *Sender) Close(ctx context.Context) error {
	wait := lastAttempts
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	select {
	case <-s.retryNow():
	case <-time.After(wait):
	}
	s.stop()
	select {
	case <-s.stopped:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Configure replaces the endpoint, also for undelivered events. A new URL or secret retries them
// at once, and an empty URL drops them.
func (s *Sender) Configure(e Endpoint) {
	if old := s.endpoint.Swap(&e); old.URL != e.URL || !bytes.Equal(old.SigningKey, e.SigningKey) {
		s.retryNow()
	}
}

// ThresholdKeys implements decide.ThresholdObserver.
func (s *Sender) ThresholdKeys() bool { return s.endpoint.Load().IncludeKeys }

// Threshold implements decide.ThresholdObserver. It queues the event, and never blocks.
func (s *Sender) Threshold(event policy.ThresholdEvent) {
	if e := s.endpoint.Load(); e.URL != "" && !s.enqueue(e.redact(newMessage(&event))) {
		s.warn("webhook event dropped: too many are undelivered", "id", event.ID, "policy", event.Policy, "key", event.Fingerprint)
	}
}

// enqueue adds m unless it is already pending. It returns false if there is no room.
func (s *Sender) enqueue(m message) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[m.Data.ID] != nil {
		return true
	}
	if len(s.pending) == maxPending {
		s.totals.dropped++
		return false
	}
	d := &delivery{message: m, backoff: minBackoff}
	s.pending[m.Data.ID], s.unsaved = d, true
	s.makeDue(d)
	return true
}

// makeDue hands d to the workers. The caller holds s.mu.
func (s *Sender) makeDue(d *delivery) {
	if s.active++; s.active == 1 {
		s.idle = make(chan struct{})
	}
	s.due <- d
}

// retryNow ends the wait of every delivery. The channel is closed once none is due or in flight.
func (s *Sender) retryNow() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.pending {
		if d.backoff = minBackoff; d.retry != nil && d.retry.Stop() {
			s.makeDue(d)
		}
	}
	return s.idle
}

// work makes attempts until ctx ends.
func (s *Sender) work(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case d := <-s.due:
			s.attempt(ctx, d)
		case <-ctx.Done():
		}
	}
}

// attempt posts d once, and then removes it or schedules a retry.
func (s *Sender) attempt(ctx context.Context, d *delivery) {
	defer s.endAttempt()
	e, event := s.endpoint.Load(), &d.message.Data
	if e.URL == "" {
		s.remove(d, &s.totals.dropped)
		return
	}
	switch wait, err := e.post(ctx, s.client, d.message); {
	case err == nil:
		s.remove(d, &s.totals.delivered)
	case ctx.Err() != nil: // d stays pending, to be saved
	case time.Since(d.message.Timestamp) >= maxAge:
		s.warn("webhook event expired: it could not be delivered for a day", "id", event.ID, "policy", event.Policy, "key", event.Fingerprint, "error", err)
		s.remove(d, &s.totals.expired)
	default:
		s.warn("webhook delivery failed, and will be retried", "id", event.ID, "error", err)
		s.retryLater(d, wait)
	}
}

func (s *Sender) endAttempt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active--; s.active == 0 {
		close(s.idle)
	}
}

// remove forgets d, and counts it in total, a field of s.totals.
func (s *Sender) remove(d *delivery, total *uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pending, d.message.Data.ID)
	s.unsaved = true
	*total++
}

// retryLater schedules the next attempt after d's backoff, or after the wait that the receiver
// asked for if that is longer.
func (s *Sender) retryLater(d *delivery, asked time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.totals.failures++
	wait := max(d.backoff-rand.N(d.backoff/4), min(asked, maxBackoff)) //nolint:gosec // jitter
	d.backoff = min(2*d.backoff, maxBackoff)
	d.retry = time.AfterFunc(wait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.makeDue(d)
	})
}

// warn logs a message unless it is throttled.
func (s *Sender) warn(message string, attributes ...any) {
	if skipped, due := s.lines.Due(message, time.Now()); due {
		s.log.Warn(message, append(attributes, "more_since_last_line", skipped)...)
	}
}
