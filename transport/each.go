package transport

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// DoEach is [Client.Do] for many calls, which leave together and are waited for together.
// Each has the Err that Do would have returned.
func (c *Client) DoEach(ctx context.Context, deadline time.Time, jobs []*limiter.Job) {
	s, err := c.session.Load(), ctx.Err()
	if err == nil && s == nil {
		err = ErrDown
	}
	if err != nil {
		for _, j := range jobs {
			j.Err = err
		}
		return
	}
	var room [128]*pending
	calls, by := room[:0], deadline.Sub(c.clock.start)
	for _, j := range jobs {
		p := c.pool.Get().(*pending)
		p.deadline, j.Err = by, p.prepare(j.Call, j.Results, s.speaks)
		calls = append(calls, p)
	}
	s.enqueueEach(calls, jobs)
	late := time.NewTimer(time.Until(deadline))
	defer late.Stop()
	// When the last one is answered the others usually are.
	for i, p := range slices.Backward(calls) {
		j := jobs[i]
		if j.Err != nil {
			c.pool.Put(p)
			continue
		}
		if err == nil {
			err = p.await(ctx, late.C)
		}
		if err == nil {
			j.Err = c.collect(p, j.Results)
		} else {
			j.Err = c.giveUp(s, p, j.Results, err)
		}
	}
}

// enqueueEach accepts the calls of the jobs that have no Err, or gives them one.
func (s *session) enqueueEach(calls []*pending, jobs []*limiter.Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, before := s.client.clock.now(), s.queue.n
	for i, j := range jobs {
		if j.Err == nil {
			j.Err = s.accept(calls[i], now)
		}
	}
	s.client.stats.calls.Add(uint64(s.queue.n - before))
	s.nudge()
}
