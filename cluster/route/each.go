package route

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
)

// DoEach is like [Router.Do] for a batch of independent calls that share one deadline. It sets
// each job's Err to the error that Do would return.
//
// Local calls are decided inline, and the calls for one member are sent together. A call gets
// its own goroutine only if it must wait for something else, such as a disk or a handoff.
func (r *Router) DoEach(ctx context.Context, jobs []limiter.Job) {
	r.DoEachBy(ctx, time.Time{}, jobs)
}

// DoEachBy is like DoEach, but a nonzero deadline replaces the router's.
func (r *Router) DoEachBy(ctx context.Context, deadline time.Time, jobs []limiter.Job) {
	b := batchPool.Get().(*batch)
	defer b.release()
	b.router = r
	b.ctx = ctx
	b.view = r.view()
	b.now = r.clock.Now()
	b.deadline = r.callDeadline(ctx, deadline, b.now.Mono)

	// Prefetching runs ahead of the loop, so that a job's counters are in the CPU cache when it is decided.
	for i := range limiter.PrefetchDistance {
		b.prefetch(jobs, i)
	}
	for i := range jobs {
		b.prefetch(jobs, i+limiter.PrefetchDistance)
		j := &jobs[i]
		if j.Call.Stamp != nil && r.IssueTicket(j.Call) {
			b.ticketed = append(b.ticketed, j.Call)
		}
		if r.local.Has(j.Call.Subject) {
			b.decideLocally(j)
		} else {
			b.queue(j)
		}
	}
	if invariants.Enabled {
		b.checkInvariants()
	}

	for i := range b.members {
		m := &b.members[i]
		if i < len(b.members)-1 {
			b.wg.Go(func() { b.send(m) })
		} else {
			b.send(m) // this goroutine would only wait
		}
	}
	b.wg.Wait()

	for _, call := range b.unpooled {
		call.Unpooled = false
	}
	for _, call := range b.ticketed {
		r.ReturnTicket(call)
	}
	for i := range jobs {
		j := &jobs[i]
		updatesValues := j.Call.Op == limiter.Update || j.Call.Op == limiter.Execute
		if updatesValues && j.Err == nil && r.share != nil {
			r.share.Updated(j)
		}
	}
}

// batch holds the state of one DoEach call. Its lists do not grow once all jobs are queued, and only
// one goroutine works on a job at a time.
//
// Invariant: each element of members has one question for each of its jobs, in the same order.
type batch struct {
	router   *Router
	ctx      context.Context
	view     *cluster.View
	now      limiter.Instant
	deadline time.Time
	members  []memberCalls
	ticketed []*limiter.Call // the calls that got their tickets from this batch
	unpooled []*limiter.Call // the calls for which this batch has set Unpooled
	wg       sync.WaitGroup
}

// memberCalls are the calls of a batch that go to one reachable member.
type memberCalls struct {
	to        string
	jobs      []*limiter.Job
	questions []hotkey.Question // one for each job
}

var batchPool = sync.Pool{New: func() any { return new(batch) }}

// release clears the batch and returns it to the pool.
func (b *batch) release() {
	for i := range b.members {
		m := &b.members[i]
		clear(m.jobs)
		clear(m.questions)
		m.jobs = m.jobs[:0]
		m.questions = m.questions[:0]
	}
	clear(b.ticketed)
	clear(b.unpooled)
	*b = batch{members: b.members[:0], ticketed: b.ticketed[:0], unpooled: b.unpooled[:0]}
	batchPool.Put(b)
}

// prefetch prefetches the counters of jobs[i], if i is in range.
func (b *batch) prefetch(jobs []limiter.Job, i int) {
	if i < len(jobs) {
		call := jobs[i].Call
		for k := range call.Charges {
			b.router.local.Prefetch(call.Subject, call.Charges[k].Tag)
		}
	}
}

// decideLocally decides a call whose counters are on this node. Any waiting happens in a
// goroutine.
func (b *batch) decideLocally(j *limiter.Job) {
	r := b.router
	if r.contested(j.Call.Subject) && j.Call.Lendable() && !j.Call.Conserve {
		// A contested key goes through the hot-key cache; see DoBy. Such a call hardly ever waits, so
		// it gets no goroutine.
		b.doSingle(j)
		return
	}

	if j.Call.Stamp != nil && tooLateToStore(j.Call, b.deadline) {
		j.Err = r.unreachable(b.view.Self, errTooLate)
		return
	}

	kept, err := r.local.Do(j.Call, j.Results)
	j.Err = err
	if err != nil || kept != nil {
		b.wg.Go(func() {
			j.Err = r.awaitKept(b.deadline, kept, err)
			acceptsShare := !j.Call.Unpooled
			j.Err = r.retry(b.ctx, b.deadline, b.now, b.view.Self, j, acceptsShare)
		})
	}
}

// doSingle routes j outside the batch.
func (b *batch) doSingle(j *limiter.Job) { j.Err = b.router.DoBy(b.ctx, b.deadline, j.Call, j.Results) }

// queue adds j to the calls for the member that decides it, unless the hot-key cache answers
// it. If that member is unreachable, j is routed separately. So the cache is asked only while the
// session to the member is healthy, as answerFromCache requires.
func (b *batch) queue(j *limiter.Job) {
	m := b.callsFor(b.router.locator.Decider(b.view, j.Call))
	if m == nil {
		b.wg.Go(func() { b.doSingle(j) })
		return
	}
	q := newQuestion(b.view, b.now.Mono, j.Call, j.Results)
	j.Err = nil
	if b.router.answerFromCache(&q, true) {
		return
	}
	if b.router.avoidPool(j.Call, b.now.Mono) {
		b.unpooled = append(b.unpooled, j.Call)
	}
	m.jobs = append(m.jobs, j)
	m.questions = append(m.questions, q)
}

// callsFor returns the calls queued for a member, or nil if the member is unreachable.
func (b *batch) callsFor(id string) *memberCalls {
	for i := range b.members {
		if b.members[i].to == id {
			return &b.members[i]
		}
	}
	if !b.view.Reaches(id) {
		return nil
	}
	n := len(b.members)
	b.members = slices.Grow(b.members, 1)[:n+1] // reuses the slices of an earlier batch
	b.members[n].to = id
	return &b.members[n]
}

// send forwards the calls for one member, and retries each failed call in a goroutine.
func (b *batch) send(m *memberCalls) {
	if len(m.jobs) == 0 {
		return
	}
	r := b.router
	clock := b.router.clock
	b.forward(m)
	now := clock.Now().Mono
	for i, j := range m.jobs {
		q := &m.questions[i]
		j.Err = r.observeForward(m.to, j.Err)
		if j.Err == nil {
			r.learnFromPool(j.Call, j.Results)
			r.learn(q, now, j.Err)
			continue
		}
		b.wg.Go(func() {
			acceptsShare := !j.Call.Unpooled || slices.Contains(b.unpooled, j.Call)
			j.Err = r.retry(b.ctx, b.deadline, b.now, m.to, j, acceptsShare)
			r.learn(q, clock.Now().Mono, j.Err)
		})
	}
}

// forward makes the first attempt for all of m's calls, hedged if a member has been slow.
func (b *batch) forward(m *memberCalls) {
	r := b.router
	first := m.jobs[0].Call
	if r.hedging(b.now.Mono) && r.sharable(first) && first.Op != limiter.Execute {
		calls := make([]*limiter.Call, len(m.jobs))
		for i, j := range m.jobs {
			calls[i] = j.Call
		}
		stopHedge := r.hedge(b.ctx, b.deadline, calls...)
		defer stopHedge()
	}
	b.view.Sessions[m.to].DoEach(b.ctx, b.deadline, m.jobs)
}
