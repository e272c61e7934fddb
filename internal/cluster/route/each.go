package route

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/hotkey"
	"github.com/murmurate/murmurate/limiter"
)

// DoEach is [Router.Do] for many calls, each by itself and all within one deadline. Each is
// given the Err that Do would return.
//
// This node's own are decided in passing, and those of one member travel together. Only a
// call that has something else to wait for, a disk or counters on their way, has a goroutine.
func (r *Router) DoEach(ctx context.Context, jobs []limiter.Job) {
	r.DoEachBy(ctx, time.Time{}, jobs)
}

// DoEachBy is DoEach with a deadline. Without one it has the router's.
func (r *Router) DoEachBy(ctx context.Context, deadline time.Time, jobs []limiter.Job) {
	e := eaches.Get().(*each)
	defer e.release()
	e.router, e.ctx, e.view, e.now = r, ctx, r.view(), r.clock.Now()
	e.deadline = r.bound(ctx, deadline, e.now.Mono)
	for i := range limiter.PrefetchDistance {
		e.prefetch(jobs, i)
	}
	for i := range jobs {
		e.prefetch(jobs, i+limiter.PrefetchDistance)
		if j := &jobs[i]; r.local.Has(j.Call.Subject) {
			e.own(j)
		} else {
			e.queue(j)
		}
	}
	for i := range e.ways {
		if w := &e.ways[i]; i < len(e.ways)-1 {
			e.away.Go(func() { e.send(w) })
		} else {
			e.send(w)
		}
	}
	e.away.Wait()
	for i := range jobs {
		if j := &jobs[i]; j.Call.Op == limiter.Update && j.Err == nil && r.share != nil {
			r.share.Updated(j)
		}
	}
}

// each is one run of DoEach.
type each struct {
	router   *Router
	ctx      context.Context
	view     *base.View
	now      limiter.Instant
	deadline time.Time
	ways     []way
	away     sync.WaitGroup
}

// way is the calls for one member within reach.
type way struct {
	to        string
	jobs      []*limiter.Job
	questions []hotkey.Question // of the jobs
}

var eaches = sync.Pool{New: func() any { return new(each) }}

func (e *each) release() {
	for i := range e.ways {
		w := &e.ways[i]
		clear(w.jobs)
		clear(w.questions)
		w.jobs, w.questions = w.jobs[:0], w.questions[:0]
	}
	*e = each{ways: e.ways[:0]}
	eaches.Put(e)
}

// prefetch asks for the counters of the i-th job, if there is one.
func (e *each) prefetch(jobs []limiter.Job, i int) {
	if i < len(jobs) {
		call := jobs[i].Call
		for k := range call.Charges {
			e.router.local.Prefetch(call.Subject, call.Charges[k].Tag)
		}
	}
}

// own decides a call whose counters are here.
func (e *each) own(j *limiter.Job) {
	r := e.router
	if r.contested(j.Call.Subject) && j.Call.Lendable() && !j.Call.Conserve { // which waits for nothing
		e.alone(j)
		return
	}
	kept, err := r.local.Do(j.Call, j.Results)
	if j.Err = err; err != nil || kept != nil {
		e.away.Go(func() {
			j.Err = r.outlive(e.deadline, kept, err)
			j.Err = r.follow(e.ctx, e.deadline, e.now, e.view.Self, j)
		})
	}
}

func (e *each) alone(j *limiter.Job) { j.Err = e.router.DoBy(e.ctx, e.deadline, j.Call, j.Results) }

// queue puts a call on the way to who decides it, unless it can be answered here.
func (e *each) queue(j *limiter.Job) {
	w := e.wayTo(e.router.locator.Decider(e.view, j.Call))
	if w == nil {
		e.away.Go(func() { e.alone(j) })
		return
	}
	q := newQuestion(e.view, e.now.Mono, j.Call, j.Results)
	if j.Err = nil; !e.router.recall(&q, true) {
		w.jobs, w.questions = append(w.jobs, j), append(w.questions, q)
	}
}

// wayTo is nil for a member out of reach.
func (e *each) wayTo(id string) *way {
	for i := range e.ways {
		if e.ways[i].to == id {
			return &e.ways[i]
		}
	}
	if !e.view.Reaches(id) {
		return nil
	}
	n := len(e.ways)
	e.ways = slices.Grow(e.ways, 1)[:n+1] // with the memory of an earlier run
	e.ways[n].to = id
	return &e.ways[n]
}

// send asks one member.
func (e *each) send(w *way) {
	if len(w.jobs) == 0 {
		return
	}
	r, clock := e.router, e.router.clock
	e.forward(w)
	now := clock.Now().Mono
	for i, j := range w.jobs {
		q := &w.questions[i]
		if j.Err = r.forwarded(w.to, j.Err); j.Err == nil {
			r.learn(q, now, j.Err)
			continue
		}
		e.away.Go(func() {
			j.Err = r.follow(e.ctx, e.deadline, e.now, w.to, j)
			r.learn(q, clock.Now().Mono, j.Err)
		})
	}
}

func (e *each) forward(w *way) {
	if r := e.router; r.slow(e.now.Mono) && r.sharable(w.jobs[0].Call) {
		calls := make([]*limiter.Call, len(w.jobs))
		for i, j := range w.jobs {
			calls[i] = j.Call
		}
		defer r.hedge(e.ctx, e.deadline, calls...)()
	}
	e.view.Sessions[w.to].DoEach(e.ctx, e.deadline, w.jobs)
}
