package transport

import (
	"context"
	"errors"
	"time"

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
// how many it has accepted, and the time that is left for them.
func (s *session) enqueue(g *group) (accepted int, left time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	down := s.over || s.leaving || !s.health.up(now)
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
	return g.open, g.deadline - now
}

// leave ends the calls of g that are not done with err, and returns how many those are. One that
// was sent keeps its slot until it is answered, so g must not be used again.
func (s *session) leave(g *group, err error) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	unsent := notSent(err)
	for i := range g.calls {
		switch p := &g.calls[i]; p.progress {
		case done:
		case queued:
			s.queue.remove(p)
			p.progress, p.err = abandoned, unsent
		default:
			p.progress, p.err = abandoned, err
		}
	}
	return g.open
}
