package decide

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// batchPart is how many checks of one batch are on their way at one time, within one
	// deadline: many long batches must not fill the queue to a peer.
	batchPart = 128
	// batchWorkers bounds the checks by several policies of one batch, and the renewals of
	// leases, that wait for other nodes at the same time.
	batchWorkers = batchPart
	// inPassing is for how long such checks are decided one after the other: also one that needs
	// no other node pauses if it meets the holds of others.
	inPassing = time.Millisecond
)

// CheckAllInto implements murmurate.Node.CheckAllInto.
func (e *Engine) CheckAllInto(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome {
	outcomes := slices.Grow(old[:0], len(rs))[:len(rs)]
	b := batches.Get().(*batch)
	defer batches.Put(b)
	for from := 0; from < len(rs); from += batchPart {
		to := min(from+batchPart, len(rs))
		began := e.Stopwatch()
		b.decide(ctx, e, rs[from:to], outcomes[from:to])
		e.observeBatch(ctx, began, rs[from:to], outcomes[from:to])
	}
	return outcomes
}

// batch is the memory of the checks in flight of one CheckAll.
type batch struct {
	requests  [batchPart]policy.Request // copies, which looking for their policies may change
	scratches [batchPart]scratch
	// single are the requests that one policy applies to, each with its job, and joint the others.
	single, joint []int
	jobs          []limiter.Job
}

var batches = sync.Pool{New: func() any { return new(batch) }}

// decide decides at most batchPart requests.
func (b *batch) decide(ctx context.Context, e *Engine, rs []policy.Request, outcomes []policy.Outcome) {
	rs = b.requests[:copy(b.requests[:], rs)]
	deadline := b.resolve(ctx, e, rs, outcomes)
	limits := make([]policy.LimitResult, b.sort(e, deadline, rs, outcomes))
	var joint sync.WaitGroup
	if len(b.joint) > 0 {
		joint.Go(func() { b.decideJoint(ctx, e, outcomes) })
	}
	if !e.hasEnded() {
		e.options.Router.DoEachBy(ctx, deadline, b.jobs)
	}
	b.fallBack(ctx, e)
	for k, i := range b.single {
		s, o := &b.scratches[i], &outcomes[i]
		o.Err = b.jobs[k].Err
		if need := len(s.results); cap(o.Decision.Limits) < need {
			o.Decision.Limits, limits = limits[:0:need], limits[need:]
		}
		if e.conclude(&rs[i], s, &o.Decision); rs[i].ID != "" {
			o.Err = checkReuse(&o.Decision, o.Err)
		}
	}
	joint.Wait()
	for i := range rs { // no key stays behind
		clear(b.scratches[i].applied)
	}
	clear(rs)
}

// resolve finds the policies and keys of the requests. It returns the deadline as
// [formerKeys.use] does.
func (b *batch) resolve(ctx context.Context, e *Engine, rs []policy.Request, outcomes []policy.Outcome) time.Time {
	var former formerKeys
	for i := range rs {
		r, s, o := &rs[i], &b.scratches[i], &outcomes[i]
		op := opOf(r)
		if o.Err = e.resolve(asking{op: op, named: byFingerprint(op, r)}, r, s); o.Err == nil && r.Attributes != nil {
			former.add(e, s.applied)
		}
	}
	return former.use(ctx, e)
}

// sort answers what needs no counter and lists the rest. It returns for how many limits
// of the jobs the outcomes have no room.
func (b *batch) sort(e *Engine, deadline time.Time, rs []policy.Request, outcomes []policy.Outcome) (limits int) {
	b.single, b.joint, b.jobs = b.single[:0], b.joint[:0], b.jobs[:0]
	for i := range rs {
		r, s, o := &rs[i], &b.scratches[i], &outcomes[i]
		if s.what.deadline = deadline; o.Err == nil {
			s.what.draft, o.Err = e.draft(r, s.applied)
		}
		if o.Err == nil && r.ID != "" {
			e.identify(&s.what, r, s.applied)
		}
		switch {
		case o.Err != nil:
			o.Decision = policy.Decision{}
		case len(s.applied) != 1:
			b.joint = append(b.joint, i)
		case e.begin(r, s, &o.Decision):
			b.single = append(b.single, i)
			b.jobs = append(b.jobs, limiter.Job{Call: &s.call, Results: s.results, Err: ErrClosed}) // unless it is asked
			if cap(o.Decision.Limits) < len(s.results) {
				limits += len(s.results)
			}
		}
	}
	return limits
}

// decideJoint decides the requests of several policies, which take several steps each. Only
// those that have something to wait for go to workers.
func (b *batch) decideJoint(ctx context.Context, e *Engine, outcomes []policy.Outcome) {
	var waiting []func()
	began := time.Now()
	for _, i := range b.joint {
		r, s, o := &b.requests[i], &b.scratches[i], &outcomes[i]
		j := e.prepareJoint(s.what, r, s.applied)
		decide := func() { o.Decision, o.Err = e.DecideJoint(ctx, r, s.applied, j) }
		if e.options.Router.Immediate(j.Asks) && time.Since(began) < inPassing {
			decide()
		} else {
			waiting = append(waiting, decide)
		}
	}
	InParallel(len(waiting), func(k int) { waiting[k]() })
}

// InParallel does what is to be done for 0 to n-1, and returns when all is done.
func InParallel(n int, do func(i int)) {
	var next atomic.Int64
	work := func() {
		for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
			do(int(i))
		}
	}
	var workers sync.WaitGroup
	for range min(batchWorkers, n) - 1 {
		workers.Go(work)
	}
	work()
	workers.Wait()
}
