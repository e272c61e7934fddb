package dashboard

import (
	"context"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/node"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/observe"
)

// Options are the parts of a server that a Service uses. All but Zone and Listeners are required.
type Options struct {
	Node    *murmurate.Node
	Zone    string
	Tap     *observe.Tap
	Reloads func() activity.Reloads
	// Listeners names the optional listeners that are on.
	Listeners []string
}

// Service records the activity of one node, and collects that of the others. It is safe for
// concurrent use.
type Service struct {
	options Options
	calls   *peercall.Exchange
	process activity.ProcessID
	// origin is the zero of this node's time axis. It is a whole minute, so that steps begin at
	// round times, and at the same times on nodes whose clocks agree.
	origin  time.Time
	started time.Duration
	own     *activity.Recorder
	// wasCutOff is set if the last sample found no majority. Only sample uses it.
	wasCutOff bool
	// wasClient is the result of isClient at the last sample. Only sample uses it.
	wasClient bool

	wake    chan struct{} // has room for one signal: a report waits for a round
	stop    context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex
	history   *history
	events    *eventLog
	contacts  map[string]*contact
	lastLook  time.Duration // when contacts were last compared with the membership
	lastRound time.Duration // when the last finished round began
	roundDone chan struct{} // closed and replaced when a round ends
}

// Start begins to record and collect. Call Stop before the node closes.
func Start(o Options) *Service {
	now := time.Now()
	return start(o, now, now.Sub(now.Truncate(time.Minute)))
}

// start begins a time axis on which now is the time started.
func start(o Options, now time.Time, started time.Duration) *Service {
	s := &Service{
		options: o, calls: (*node.Node)(o.Node).Calls(), process: activity.ProcessID(activity.RandomID()),
		origin: now.Add(-started), started: started, own: activity.NewRecorder(activity.Ticks(started)),
		history: newHistory(started), events: newEventLog(), contacts: make(map[string]*contact),
		wake: make(chan struct{}, 1), lastRound: started - roundEvery, roundDone: make(chan struct{}),
	}
	s.setHistoryLocked(s.history)
	s.sample()
	s.calls.HandleInline(activity.Service, s.serveUpdate)
	s.calls.Handle(serviceSnapshot, s.serveSnapshot)
	s.calls.Handle(serviceGoodbye, s.serveGoodbye)
	var ctx context.Context
	ctx, s.stop = context.WithCancel(context.Background())
	s.running.Go(func() { s.sampleEverySecond(ctx) })
	s.running.Go(func() { s.collect(ctx) })
	return s
}

// Stop ends the background work, and sends the node's last records to the other owners unless
// ctx has ended.
func (s *Service) Stop(ctx context.Context) {
	s.stop()
	s.running.Wait()
	if ctx.Err() == nil {
		s.own.Record(activity.Ticks(s.now())+1, s.totals())
		s.sayGoodbye(ctx)
	}
}

// totals returns the node's counters.
func (s *Service) totals() map[activity.Key]uint64 {
	totals := s.options.Tap.Counters()
	(*node.Node)(s.options.Node).AddTotals(totals)
	return totals
}

// now returns the time on this node's time axis, which is monotonic.
func (s *Service) now() time.Duration { return time.Since(s.origin) }

// isClient reports the node's present role, which can change if it has no data directory.
func (s *Service) isClient() bool {
	return (*node.Node)(s.options.Node).View().Role == cluster.RoleClient
}

// setHistoryLocked replaces the history.
func (s *Service) setHistoryLocked(h *history) {
	s.history = h
	if !s.isClient() {
		s.own.SetLineage(h.lineage)
	}
}

func (s *Service) sampleEverySecond(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second - s.now()%time.Second):
			s.sample()
		}
	}
}

// sample closes the ticks that have ended, and looks for events.
func (s *Service) sample() {
	if end := activity.Ticks(s.now()); end > s.own.End() {
		s.own.Record(end, s.totals())
	}
	// An owner collects on schedule, but a client's loop sleeps until it is woken.
	isClient := s.isClient()
	if s.wasClient && !isClient {
		cluster.Signal(s.wake)
	}
	s.wasClient = isClient

	h := (*node.Node)(s.options.Node).Health(s.options.Reloads())
	h.Zone = s.options.Zone
	h.Listeners = s.options.Listeners
	h.Started = s.started
	_, cutOff := h.Faults[activity.FaultNoMajority]
	if !s.wasCutOff { // a throttled node often loses its ownership lease for a moment
		delete(h.Faults, activity.FaultNoMajority)
	}
	s.wasCutOff = cutOff
	s.own.SetHealth(h)

	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	s.history.expire(now)
	s.observeLocked(now)
}
