package webhook

import (
	"context"
	"log/slog"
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
	// lastAttempts is the longest that Close waits for the receiver.
	lastAttempts = 2 * time.Second
)

// Options configures a Sender.
type Options struct {
	Endpoint Endpoint
	// Policy names the policy that has the endpoint to itself. Empty: it is the shared one.
	Policy string
	// DataDir is where undelivered events are saved. Empty: they end with the process.
	DataDir string
	// Transport replaces the network, for tests.
	Transport http.RoundTripper
	// Logger is required.
	Logger *slog.Logger
}

// Sender delivers events to an endpoint. It is safe for concurrent use.
type Sender struct {
	endpoint atomic.Pointer[Endpoint] // never nil; replaced under mu
	client   *http.Client
	dataDir  string
	file     string // in dataDir
	created  time.Time
	log      *slog.Logger
	lines    logsample.Sampler[string] // by message

	changed chan struct{}  // wakes dispatch
	running sync.WaitGroup // dispatch and its attempts
	stop    context.CancelFunc
	stopped chan struct{} // closed after the last save

	mu       sync.Mutex
	pending  map[string]*delivery // by event ID
	due      []*delivery          // those that wait only for the throttle, in order of arrival
	inFlight int
	throttle *throttle     // of the current endpoint
	idle     chan struct{} // closed while no delivery is due or in flight
	unsaved  bool          // pending has changed since the last save
	totals   totals
	// loaded has the IDs of the events that were in the file at the start.
	loaded map[string]bool
}

// New returns a Sender, which queues events until [Sender.Start].
func New(o Options) *Sender {
	s := &Sender{
		client:   newClient(o.Transport),
		dataDir:  o.DataDir,
		file:     fileOf(o.Policy),
		log:      o.Logger,
		changed:  make(chan struct{}, 1),
		stopped:  make(chan struct{}),
		pending:  make(map[string]*delivery),
		loaded:   make(map[string]bool),
		throttle: newThrottle(),
		created:  time.Now(),
		idle:     make(chan struct{}),
	}
	if o.Policy != "" {
		s.log = s.log.With("webhook", o.Policy)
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
	s.running.Go(func() { s.dispatch(ctx) })
	go func() {
		defer close(s.stopped)
		s.saveRegularly(ctx)
		s.running.Wait()
		s.retryNow() // stops the timers
		s.client.CloseIdleConnections()
		s.saveAtExit()
	}()
}

// Close tries the undelivered events once more, for at most half of ctx's time, and saves the rest.
// It sends nothing during a pause that the receiver asked for.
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

// Configure replaces the endpoint, also for undelivered events. A new URL or secret ends a pause
// and retries them at once, and an empty URL drops them.
func (s *Sender) Configure(e Endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.endpoint.Swap(&e)
	if old.sameURLAndSecrets(&e) {
		return
	}
	s.throttle = newThrottle()
	s.endBackoffsLocked()
	s.wake()
}

// WantsThresholds implements threshold.Receiver.
func (s *Sender) WantsThresholds() bool { return s.endpoint.Load().URL != "" }

// ThresholdKeys implements threshold.Receiver.
func (s *Sender) ThresholdKeys() bool { return s.endpoint.Load().IncludeKeys }

// Threshold implements threshold.Receiver. It queues the event, and never blocks.
func (s *Sender) Threshold(event policy.ThresholdEvent) { s.accept(&event) }

// TrackThreshold implements threshold.Receiver. It calls done once the event is delivered, has
// expired, or is dropped with the URL.
func (s *Sender) TrackThreshold(event policy.ThresholdEvent, done func()) bool {
	if s.sentFromFile(&event) {
		done()
		return true
	}
	return s.accept(&event, done)
}

func (s *Sender) accept(event *policy.ThresholdEvent, done ...func()) bool {
	e := s.endpoint.Load()
	if e.URL == "" {
		return false
	}
	queued := s.enqueue(e.redact(newMessage(event)), done...)
	if !queued {
		s.warn("webhook event dropped: too many are undelivered", "id", event.ID, "policy", event.Policy, "key", event.Fingerprint)
	}
	return queued
}

// enqueue adds m unless it is already pending. It returns false if there is no room.
func (s *Sender) enqueue(m message, done ...func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := s.pending[m.Data.ID]; d != nil {
		d.done = append(d.done, done...)
		return true
	}
	if len(s.pending) == maxPending {
		s.totals.dropped++
		return false
	}
	d := &delivery{message: m, backoff: minBackoff, done: done}
	s.pending[m.Data.ID] = d
	s.unsaved = true
	s.makeDueLocked(d)
	return true
}

// makeDueLocked queues d for an attempt.
func (s *Sender) makeDueLocked(d *delivery) {
	if s.isIdleLocked() {
		s.idle = make(chan struct{})
	}
	s.due = append(s.due, d)
	s.wake()
}

func (s *Sender) isIdleLocked() bool {
	return len(s.due) == 0 && s.inFlight == 0
}

// retryNow ends the backoff of every delivery. The channel is closed once none is due or in flight.
func (s *Sender) retryNow() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endBackoffsLocked()
	return s.idle
}

func (s *Sender) endBackoffsLocked() {
	for _, d := range s.pending {
		d.backoff = minBackoff
		wasWaiting := d.retry != nil && d.retry.Stop()
		if wasWaiting {
			s.makeDueLocked(d)
		}
	}
}

// warn logs a message unless it is throttled.
func (s *Sender) warn(message string, attributes ...any) {
	if skipped, due := s.lines.Due(message, time.Now()); due {
		s.log.Warn(message, append(attributes, "more_since_last_line", skipped)...)
	}
}
