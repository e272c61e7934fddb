package transport

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// callGroup holds the calls of one caller, which waits for them together. The session's lock
// guards it from enqueue until it is finished or abandoned.
type callGroup struct {
	calls    []pending
	encoded  []byte        // all calls, copied so that the caller's memory is not read after it returns
	deadline time.Duration // on the client's clock
	queuedAt time.Duration
	open     int           // calls that are queued or sent
	finished chan struct{} // receives a token when open drops to 0
	timer    *time.Timer
}

func newCallGroup() *callGroup {
	g := &callGroup{finished: make(chan struct{}, 1), timer: time.NewTimer(time.Hour)}
	g.timer.Stop()
	return g
}

var errResults = errors.New("transport: one result for each charge is needed")

// add encodes a call and adds it to the group. A call that cannot be encoded is done
// at once, with an error.
func (g *callGroup) add(call *limiter.Call, results []limiter.Result) {
	g.calls = append(g.calls, pending{})
	p := &g.calls[len(g.calls)-1]
	p.group = g
	p.results = results
	p.ops = call.Counter
	p.program = call.Program
	encoded, err := encodeCall(g.encoded, call)
	switch {
	case len(results) != len(call.Charges):
		p.progress = done
		p.err = errResults
	case err != nil:
		p.progress = done
		p.err = err
	default:
		p.call = encoded[len(g.encoded):]
		g.encoded = encoded
	}
}

// await waits until all calls are done. It returns an error if left elapses or ctx ends first.
func (g *callGroup) await(ctx context.Context, left time.Duration) error {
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
func (g *callGroup) reset() {
	clear(g.calls)
	g.calls = g.calls[:0]
	g.encoded = reuse(g.encoded)
}

// enqueue queues the calls of g, and fails those that it cannot accept. It returns the number of
// queued calls, and the first waitTime.
func (s *session) enqueue(g *callGroup) (accepted int, left time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	g.queuedAt = now
	down := s.ended || s.leaving || (!s.health.up(now) && !s.health.awaited(now))
	for i := range g.calls {
		switch p := &g.calls[i]; {
		case p.progress == done:
		case down:
			p.progress = done
			p.err = ErrDown
		case g.deadline <= now:
			p.progress = done
			p.err = errExpiredUnsent
		case s.queue.n >= s.client.options.Queue:
			p.progress = done
			p.err = ErrQueueFull
		default:
			s.queue.push(p)
			g.open++
		}
	}
	if g.open > 0 {
		s.wakeWriter()
	}
	return g.open, s.waitTime(g, now)
}

// waitTime returns how long to wait for g before checking again: until its deadline or, with
// ClientOptions.Patience, until the peer counts as silent. The caller must hold the lock.
func (s *session) waitTime(g *callGroup, now time.Duration) time.Duration {
	left := g.deadline - now
	if h := &s.health; h.patience > 0 {
		// A large cluster pings rarely, and replaces a member long before its session is down. So
		// a call's own wait counts too.
		unanswered := min(h.age(now), now-g.queuedAt)
		left = min(left, h.downAfter()-h.age(now), downAfter-unanswered)
	}
	return left
}

// await waits until all calls of g are done. It returns an error if the deadline passes, ctx
// ends or, with ClientOptions.Patience, the peer falls silent. first is the time that enqueue
// returned.
func (s *session) await(ctx context.Context, g *callGroup, first time.Duration) error {
	for left := first; ; {
		if err := g.await(ctx, left); !errors.Is(err, ErrDeadline) {
			return err
		}
		s.mu.Lock()
		now := s.client.clock.now()
		left = s.waitTime(g, now)
		s.mu.Unlock()
		switch {
		case g.deadline <= now:
			return ErrDeadline
		case left <= 0:
			return limiter.ErrPeerSilent
		}
	}
}

// abandon fails the unfinished calls of g with err, and returns their number. A sent call keeps
// its index until the reply arrives, so g must not be reused.
func (s *session) abandon(g *callGroup, err error) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	unsent := notSent(err)
	for i := range g.calls {
		p := &g.calls[i]

		// The caller will reuse its memory, so a late reply must not write there.
		ops := p.ops
		p.ops = nil
		if p.program != nil {
			p.program = new(keyspace.Program)
		}
		switch {
		case p.progress == done:
		case p.progress == queued && !errors.Is(err, limiter.ErrPeerSilent):
			s.queue.remove(p)
			p.progress = abandoned
			p.err = unsent
		case s.health.patience > 0:
			p.ops = slices.Clone(ops)
			p.late = &limiter.LateReplyError{Cause: err, Done: make(chan struct{}), Counter: p.ops, Program: p.program}
			p.err = p.late
		default:
			p.progress = abandoned
			p.err = err
		}
	}
	return g.open
}
