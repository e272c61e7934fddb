package transport

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/limiter"
)

// group is the calls of one caller, who waits for them together. From enqueue until it is
// finished or left, the session's lock guards it.
type group struct {
	calls    []pending
	encoded  []byte        // of all calls: nothing of the caller's is read after it has left
	deadline time.Duration // on the client's clock
	open     int           // calls that are queued or sent
	finished chan struct{} // holds one token once there are none
	timer    *time.Timer
}

func newGroup() *group {
	g := &group{finished: make(chan struct{}, 1), timer: time.NewTimer(time.Hour)}
	g.timer.Stop()
	return g
}

var errResults = errors.New("transport: one result for each charge is needed")

// add encodes a call for a peer that speaks the given version of the protocol. One that cannot
// be said is done.
func (g *group) add(call *limiter.Call, results []limiter.Result, speaks uint8) {
	g.calls = append(g.calls, pending{})
	p := &g.calls[len(g.calls)-1]
	p.group, p.results = g, results
	encoded, err := encodeCall(g.encoded, call, speaks)
	switch {
	case len(results) != len(call.Charges):
		p.progress, p.err = done, errResults
	case err != nil:
		p.progress, p.err = done, err
	case speaks < protocolOf(call):
		p.progress, p.err = done, ErrOldPeer
	default:
		p.call, g.encoded = encoded[len(g.encoded):], encoded
	}
}

// await waits until all calls are done, or returns why it does not any longer.
func (g *group) await(ctx context.Context, left time.Duration) error {
	g.timer.Reset(left)
	defer g.timer.Stop()
	select {
	case <-g.finished:
		return nil
	case <-g.timer.C:
		return ErrDeadline
	case <-ctx.Done():
		return ctx.Err()
	}
}

// reset makes g ready for another caller.
func (g *group) reset() {
	clear(g.calls)
	g.calls, g.encoded = g.calls[:0], reuse(g.encoded)
}

// enqueue accepts the calls of g for sending, or ends them with the reason why not. It returns
// how many it has accepted, and how long to wait for them at first.
func (s *session) enqueue(g *group) (accepted int, left time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	down := s.over || s.leaving || !s.health.up(now) && !s.health.awaited(now)
	for i := range g.calls {
		switch p := &g.calls[i]; {
		case p.progress == done:
		case down:
			p.progress, p.err = done, ErrDown
		case g.deadline <= now:
			p.progress, p.err = done, errExpiredUnsent
		case s.queue.n >= s.client.options.Queue:
			p.progress, p.err = done, ErrQueueFull
		default:
			s.queue.push(p)
			g.open++
		}
	}
	if g.open > 0 {
		s.nudge()
	}
	return g.open, s.slice(g, now)
}

// slice returns how long to wait for g before looking again: until its deadline, or with
// patience until the session would be down. The caller holds the lock.
func (s *session) slice(g *group, now time.Duration) time.Duration {
	left := g.deadline - now
	if h := &s.health; h.patience > 0 {
		left = min(left, h.downAfter()-h.age(now))
	}
	return left
}

// await waits until all calls of g are done, or returns why it does not any longer. first is
// the slice that enqueue has returned.
func (s *session) await(ctx context.Context, g *group, first time.Duration) error {
	for left := first; ; {
		if err := g.await(ctx, left); !errors.Is(err, ErrDeadline) {
			return err
		}
		s.mu.Lock()
		now := s.client.clock.now()
		left = s.slice(g, now)
		s.mu.Unlock()
		switch {
		case g.deadline <= now:
			return ErrDeadline
		case left <= 0:
			return latecall.ErrSilent
		}
	}
}

// leave ends the calls of g that are not done with err, and returns how many those are. One that
// was sent keeps its slot until it is answered, so g must not be used again.
func (s *session) leave(g *group, err error) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	unsent := notSent(err)
	for i := range g.calls {
		switch p := &g.calls[i]; {
		case p.progress == done:
		case p.progress == queued && !errors.Is(err, latecall.ErrSilent):
			s.queue.remove(p)
			p.progress, p.err = abandoned, unsent
		case s.health.patience > 0:
			p.late = &latecall.Error{Cause: err, Done: make(chan struct{})}
			p.err = p.late
		default:
			p.progress, p.err = abandoned, err
		}
	}
	return g.open
}
