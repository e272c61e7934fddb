package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/node/peercall"
)

// The names of the services. They travel between nodes.
const (
	serviceSnapshot = "activity.snapshot"
	serviceGoodbye  = "activity.goodbye"
)

const (
	// roundEvery is how often a collector asks all members for updates when nobody watches.
	roundEvery = 5 * time.Second
	// minRoundGap is the least time between rounds. A node keeps this pace during its first
	// roundEvery, so that it has the history before a rolling restart stops the next node.
	minRoundGap = 500 * time.Millisecond
	// outdatedAfter is the time without a round after which a client copies a history again.
	outdatedAfter = 30 * time.Second

	updateTimeout   = 400 * time.Millisecond
	snapshotTimeout = 5 * time.Second
	goodbyeTimeout  = 250 * time.Millisecond
)

func (s *Service) encodeUpdate(first activity.Tick) ([]byte, error) {
	u := s.own.Update(first)
	u.Process = s.process
	u.Now = s.now()
	return json.Marshal(u)
}

func (s *Service) serveUpdate(_ context.Context, _ string, body []byte) ([]byte, error) {
	first, err := activity.FirstAsked(body, s.process)
	if err != nil {
		return nil, err
	}
	return s.encodeUpdate(first)
}

func (s *Service) serveSnapshot(context.Context, string, []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.history
	return json.Marshal(snapshot{s.process, h.lineage, h.table.Since(math.MinInt64), h.cursors, s.events})
}

// sayGoodbye sends the last minute's records to the owners, which may not ask again in time.
func (s *Service) sayGoodbye(ctx context.Context) {
	body, err := s.encodeUpdate(activity.Ticks(s.now() - time.Minute))
	if err != nil {
		return
	}
	var all sync.WaitGroup
	for _, m := range s.options.Node.Members() {
		if m.Role == cluster.RoleOwner && m.ID != s.options.Node.Name() {
			all.Go(func() { _, _ = s.calls.Call(ctx, m.ID, serviceGoodbye, body, goodbyeTimeout) }) // it costs seconds of a chart
		}
	}
	all.Wait()
}

func (s *Service) serveGoodbye(_ context.Context, from string, body []byte) ([]byte, error) {
	u := new(activity.Update)
	if err := json.Unmarshal(body, u); err != nil {
		return nil, err
	}
	now := s.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.history.add(u, now)
	if c := s.contacts[from]; c != nil {
		c.answered(u, now)
		c.saidGoodbye = true
	}
	return nil, nil
}

// collect runs the rounds, on schedule and when a report asks for one.
func (s *Service) collect(ctx context.Context) {
	for pause := time.Duration(0); ; {
		var due <-chan time.Time
		if !s.isClient() {
			due = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return
		case <-due:
			if !s.needsRound() {
				s.skipRound()
				pause = roundEvery
				continue
			}
		case <-s.wake:
		}
		began := s.now()
		s.round(ctx, began)
		pause = roundEvery - (s.now() - began)
		if began-s.started < roundEvery {
			pause = minRoundGap
		}
	}
}

// refresh waits, for a little longer than updateTimeout at most, until the history is current.
func (s *Service) refresh(ctx context.Context) {
	s.mu.Lock()
	current := s.now()-s.lastRound < minRoundGap
	done := s.roundDone
	if !current {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
	s.mu.Unlock()
	if current {
		return
	}
	select {
	case <-done:
	case <-ctx.Done():
	case <-time.After(updateTimeout + 50*time.Millisecond):
	}
}

func (s *Service) round(ctx context.Context, began time.Duration) {
	s.mu.Lock()
	if s.isClient() && began-s.lastRound > outdatedAfter { // members may have come and gone unseen
		s.history.lineage = activity.Lineage{ID: activity.RandomID(), Began: began}
	}
	s.mu.Unlock()

	s.fetchAll(ctx)
	if s.copyOlderHistory(ctx) {
		s.fetchAll(ctx)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.wake: // that report has waited for this round
	default:
	}
	close(s.roundDone)
	s.lastRound = began
	s.roundDone = make(chan struct{})
}

// fetchAll asks every member, this node included, for an update.
func (s *Service) fetchAll(ctx context.Context) {
	var all sync.WaitGroup
	s.mu.Lock()
	s.followMembersLocked(s.now())
	for name, c := range s.contacts {
		if c.worthAsking() {
			var q activity.Request
			if cur, ok := s.history.cursors[c.process]; ok {
				q = activity.Request{Process: c.process, Next: cur.Next}
			}
			all.Go(func() { s.fetch(ctx, name, c, q) })
		}
	}
	s.mu.Unlock()
	all.Wait()
}

func (s *Service) fetch(ctx context.Context, name string, c *contact, q activity.Request) {
	asked := s.now()
	body, _ := json.Marshal(q) // numbers cannot fail
	body, err := s.calls.Call(ctx, name, activity.Service, body, updateTimeout)
	now := s.now()
	u := new(activity.Update)
	if now-asked > activity.TickLength/2 {
		return // this process was paused, so the age of the answer is unknown
	}
	if err == nil {
		err = json.Unmarshal(body, u)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil:
		s.history.add(u, now)
		c.answered(u, now)
	case errors.Is(err, peercall.ErrNoService):
		c.refusals++
	default:
		c.failures++
	}
}

// copyOlderHistory replaces the history with the oldest one of a member, and reports whether it
// did. The members' backlogs then fill in what the copy lacks. A history that reaches further
// back than those is replaced only if it has skipped rounds.
func (s *Service) copyOlderHistory(ctx context.Context) bool {
	s.mu.Lock()
	now := s.now()
	own := s.history.lineage
	name := ""
	oldest := own.Began
	donor := contact{}
	for id, c := range s.contacts {
		if began := c.lineage.Began + c.ahead; c.reporting(now) && c.failures == 0 && c.lineage.ID != 0 && c.lineage.ID != own.ID && began < oldest {
			name = id
			oldest = began
			donor = *c
		}
	}
	s.mu.Unlock()
	irreplaceable := now-own.Began > activity.Backlog && !own.Skipped
	if name == "" || name == s.options.Node.Name() || irreplaceable {
		return false
	}
	body, err := s.calls.Call(ctx, name, serviceSnapshot, nil, snapshotTimeout)
	copied := snapshot{Events: newEventLog()}
	if err != nil || json.Unmarshal(body, &copied) != nil || copied.Process != donor.process {
		return false // the next round tries again
	}
	h := copied.restore(donor.ahead)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setHistoryLocked(h)
	s.events.replace(copied.Events, s.now(), donor.ahead)
	return true
}
