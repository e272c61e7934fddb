package replication

import (
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/clock"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// syncInterval is the time between comparisons of the clocks while nothing changes.
	syncInterval = time.Second
	// skewLogInterval is the least time between warnings about wrong clocks.
	skewLogInterval = 10 * time.Minute
)

func codeStamp(c *coder, s *clock.Stamp) {
	c.record(func(c *coder) {
		number(c, &s.Window)
		number(c, &s.System)
		number(c, &s.Established)
		number(c, &s.Timeline)
		c.flag(&s.Stopped)
	})
}

// clockSync feeds a clock.Machine, and applies its output to the node's clock. Its methods need
// the driver's lock.
type clockSync struct {
	// clock is nil in a simulation, where the methods do nothing.
	clock *cluster.Clock
	log   *slog.Logger
	// setBack is called after the window time has stepped back.
	setBack func(now limiter.Instant)

	machine   clock.Machine
	compared  ownership.Version // the configuration at the last comparison
	compareAt ownership.Time
	report    string // see ClockSkew
	// reportedSince is the monotonic time since which there has been a report.
	reportedSince time.Duration
	warnings      logsample.Sampler[struct{}]
}

func newClockSync(clock *cluster.Clock, log *slog.Logger, setBack func(limiter.Instant)) *clockSync {
	s := &clockSync{clock: clock, log: log, setBack: setBack}
	s.warnings.Interval = skewLogInterval
	return s
}

// setName gives the name of this node.
func (s *clockSync) setName(name string) { s.machine.Name = name }

func (s *clockSync) now() ownership.Time { return ownership.Time(s.clock.Now().Mono) }

// clocks adds the system clock to now.
func (s *clockSync) clocks(now limiter.Instant) clock.Clocks {
	return clock.Clocks{Mono: time.Duration(now.Mono), Window: time.Duration(now.Wall), System: time.Duration(s.clock.System())}
}

func (s *clockSync) stamp() clock.Stamp {
	if s.clock == nil {
		return clock.Stamp{}
	}
	return s.machine.Stamp(s.clocks(s.clock.Now()))
}

// wantsAnswer reports whether it is time to read the clocks of the named owner again.
func (s *clockSync) wantsAnswer(name string) bool {
	return s.clock != nil && s.machine.WantsAnswer(name, s.now())
}

// noteAnswer passes on the stamp in an owner's answer to a transport message that left at sent.
func (s *clockSync) noteAnswer(name string, sent ownership.Time, stamp clock.Stamp) {
	if s.clock != nil && s.machine.NoteAnswer(name, stamp, sent, s.now()) {
		s.compareAt = 0 // so that a joining node steps its clock before its first heartbeat
	}
}

// noteClient passes on the stamp in a client's question. stamp may be nil.
func (s *clockSync) noteClient(name string, stamp *clock.Stamp) {
	if stamp != nil && s.machine.NoteClient(name, *stamp, s.now()) {
		s.compareAt = 0
	}
}

// sync compares an owner's clocks with its peers' if that is due. It runs before messages are sent.
func (s *clockSync) sync(r *routing, self ownership.Process, links map[string]*link) {
	if s.clock == nil {
		return
	}

	now := s.now()
	config := r.Config(ownership.Primary)
	isFirstLease := s.machine.Established() == 0 && r.HasLease(ownership.Primary, now)
	if now < s.compareAt && s.compared == config.Version && !isFirstLease {
		return
	}
	s.compared = config.Version
	s.compareAt = now + syncInterval

	votes := make(map[string]bool, len(links)+1)
	for name, l := range links {
		votes[name] = r.Votes(l.process)
	}
	votes[s.machine.Name] = r.Votes(self)
	s.step(clock.Cluster{
		Founded: config.Chain.Founded,
		Leased:  r.HasLease(ownership.Primary, now),
		Size:    len(names(config, ownership.Active)) + len(names(config, ownership.Leaving)),
		Votes:   votes,
	})
}

// syncClient compares a client's clocks with those of the owners in v that have answered.
func (s *clockSync) syncClient(v *cluster.View) {
	if s.clock == nil {
		return
	}

	votes := make(map[string]bool, len(v.Sessions))
	for name := range v.Sessions {
		votes[name] = true
	}
	s.step(clock.Cluster{Client: true, Votes: votes})
}

func (s *clockSync) step(c clock.Cluster) {
	now := s.clocks(s.clock.Refresh())
	out := s.machine.Step(now, c)
	if out.Jump {
		s.jump(out.Window, now.Window-now.Mono)
	}
	if out.FollowSystem {
		s.clock.FollowSystem()
	} else {
		s.clock.Follow(int64(out.Target))
	}

	// For a moment after a suspension, a node has old and new readings, and can blame the wrong clock.
	if s.report == "" || out.Jump {
		s.reportedSince = now.Mono
	}
	s.report = out.Report
	if s.report == "" || now.Mono-s.reportedSince < syncInterval {
		return
	}
	if _, due := s.warnings.Due(struct{}{}, time.Now()); due {
		s.log.Warn("clock skew detected", "detail", s.report)
	}
}

// jump changes the offset of the window time.
func (s *clockSync) jump(to, from time.Duration) {
	now := s.clock.Step(int64(to))
	s.log.Info("adjusted the time for windows to the cluster's", "step", (to - from).Round(time.Millisecond).String())
	if to <= from {
		s.setBack(now)
	}
}

func (s *clockSync) largestSkew() time.Duration {
	return s.machine.LargestSkew(s.clocks(s.clock.Now()))
}
