package decide

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// chunkSize is how many checks of a batch are in flight at once, under one deadline. It keeps
	// long batches from filling the queue to a peer.
	chunkSize = 128
	// maxWorkers is the most goroutines that one InParallel uses.
	maxWorkers = chunkSize
	// maxSequential is for how long local checks with several calls are decided one after another.
	// The rest run in parallel, because even a local check pauses at the holds of other requests.
	maxSequential = time.Millisecond
)

// CheckAllInto implements murmurate.Node.CheckAllInto.
func (e *Engine) CheckAllInto(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome {
	outcomes := slices.Grow(old[:0], len(rs))[:len(rs)]
	b := batchPool.Get().(*batch)
	defer batchPool.Put(b)
	for from := 0; from < len(rs); from += chunkSize {
		to := min(from+chunkSize, len(rs))
		began := e.Stopwatch()
		b.run(ctx, e, rs[from:to], outcomes[from:to])
		e.observeBatch(ctx, began, rs[from:to], outcomes[from:to])
	}
	return outcomes
}

// batch is the state of one chunk of checks. requests, checks and the caller's outcomes share their indexes.
//
// Invariants, once prepare has run:
//
//   - jobs[k] is the only call of checks[single[k]].
//   - A check in multiple has several calls. So no check is in both lists, and the two lists can be
//     decided concurrently.
type batch struct {
	requests [chunkSize]policy.Request // copies, because resolve may change them
	checks   [chunkSize]check
	// single holds the indexes of the checks that make one call, and jobs holds those calls.
	single []int
	jobs   []limiter.Job
	// multiple holds the indexes of the checks that make several calls.
	multiple []int
}

var batchPool = sync.Pool{New: func() any { return new(batch) }}

// run decides at most chunkSize requests, and fills outcomes. The checks that make only one call
// are routed as one batch.
func (b *batch) run(ctx context.Context, e *Engine, rs []policy.Request, outcomes []policy.Outcome) {
	n := copy(b.requests[:], rs)
	rs = b.requests[:n]
	deadline := b.resolve(ctx, e, outcomes)
	b.prepare(e, deadline, outcomes)
	if invariants.Enabled {
		b.checkInvariants()
	}

	var multiple sync.WaitGroup
	if len(b.multiple) > 0 {
		multiple.Go(func() { b.decideMultiple(ctx, e, outcomes) })
	}
	if !e.closed() {
		e.options.Router.DoEachBy(ctx, deadline, b.jobs)
	}

	b.fallBack(ctx, e)
	b.allocateLimits(outcomes)
	for _, i := range b.single {
		outcomes[i].Err = e.finish(&b.checks[i], &rs[i], &outcomes[i].Decision)
	}
	multiple.Wait()

	for i := range rs { // the pool must not keep keys
		clear(b.checks[i].applied)
	}
	clear(rs)
}

// resolve finds the policies and keys of the requests. If that needs calls to owners, it
// returns the deadline that the rest of the batch must keep, and otherwise zero.
func (b *batch) resolve(ctx context.Context, e *Engine, outcomes []policy.Outcome) time.Time {
	var former formerKeys
	anyAttributes := false
	for i := range outcomes {
		r := &b.requests[i]
		c := &b.checks[i]
		o := &outcomes[i]
		if r.Peek {
			e.notePeek(r)
		}
		c.action = actionOf(r)
		o.Err = e.resolve(c, r)
		if o.Err == nil && r.Attributes != nil {
			former.add(e, c.applied)
			anyAttributes = true
		}
	}
	if !anyAttributes {
		return time.Time{}
	}

	// These are the steps of resolveAtOwners, each with one round of peeks for the whole batch.
	deadline := former.use(ctx, e)
	var covered coveredChecks
	for i := range outcomes {
		if r := &b.requests[i]; r.Attributes != nil && outcomes[i].Err == nil {
			covered.add(e, &b.checks[i], r)
		}
	}
	return covered.findBans(ctx, e, deadline)
}

// prepare builds the calls of the valid requests, and finishes the checks that need none.
func (b *batch) prepare(e *Engine, deadline time.Time, outcomes []policy.Outcome) {
	b.single = b.single[:0]
	b.multiple = b.multiple[:0]
	b.jobs = b.jobs[:0]
	for i := range outcomes {
		r := &b.requests[i]
		c := &b.checks[i]
		o := &outcomes[i]
		c.deadline = deadline
		if o.Err == nil {
			o.Err = e.prepare(c, r)
		}
		switch {
		case o.Err != nil:
			o.Decision = policy.Decision{}
		case len(c.counted) == 0:
			o.Err = e.finish(c, r, &o.Decision)
		case len(c.counted) == 1:
			p := c.counted[0]
			b.single = append(b.single, i)

			// The job is filled in place, because a copy measurably slows a batch.
			b.jobs = append(b.jobs, limiter.Job{})
			job := &b.jobs[len(b.jobs)-1]
			job.Call = &p.call
			job.Results = p.results
			job.Err = ErrClosed // the router overwrites this, unless the node has closed
		default:
			b.multiple = append(b.multiple, i)
		}
	}
}

// allocateLimits makes room for the jobs' results in their decisions, with at most one allocation.
func (b *batch) allocateLimits(outcomes []policy.Outcome) {
	total := 0
	for k, i := range b.single {
		if n := len(b.jobs[k].Results); cap(outcomes[i].Decision.Limits) < n {
			total += n
		}
	}
	if total == 0 {
		return
	}

	limits := make([]policy.LimitResult, total)
	for k, i := range b.single {
		d := &outcomes[i].Decision
		n := len(b.jobs[k].Results)
		if cap(d.Limits) < n {
			d.Limits = limits[:0:n]
			limits = limits[n:]
		}
	}
}

// fallBack applies the failure modes to the jobs that have failed. Different keys run in
// parallel if they wait for the disk, so that they share its writes.
func (b *batch) fallBack(ctx context.Context, e *Engine) {
	var byKey [][]*part
	for k, i := range b.single {
		if b.jobs[k].Err == nil {
			continue
		}
		p := b.checks[i].counted[0]
		p.err = b.jobs[k].Err
		if !p.usesDurableShare() {
			e.fallBack(ctx, p)
			continue
		}

		at := slices.IndexFunc(byKey, func(same []*part) bool { return same[0].call.Subject == p.call.Subject })
		if at < 0 {
			at = len(byKey)
			byKey = append(byKey, nil)
		}
		byKey[at] = append(byKey[at], p)
	}

	if groups := byKey; groups != nil { // the copy keeps byKey off the heap
		InParallel(len(groups), func(k int) {
			for _, p := range groups[k] {
				e.fallBack(ctx, p)
			}
		})
	}
}

// decideMultiple routes and finishes the checks that make several calls. Only those that have
// to wait get a goroutine.
func (b *batch) decideMultiple(ctx context.Context, e *Engine, outcomes []policy.Outcome) {
	var waiting []func()
	began := time.Now()
	for _, i := range b.multiple {
		r := &b.requests[i]
		c := &b.checks[i]
		o := &outcomes[i]
		asks := c.buildAsks()
		decide := func() {
			e.routeTogether(ctx, c, asks)
			o.Err = e.finish(c, r, &o.Decision)
		}
		if e.options.Router.Immediate(asks) && time.Since(began) < maxSequential {
			decide()
		} else {
			waiting = append(waiting, decide)
		}
	}
	InParallel(len(waiting), func(k int) { waiting[k]() })
}

// InParallel calls do for 0 to n-1 concurrently, and waits for all calls to return.
func InParallel(n int, do func(i int)) {
	var next atomic.Int64
	work := func() {
		for {
			i := next.Add(1) - 1
			if i >= int64(n) {
				return
			}
			do(int(i))
		}
	}

	var workers sync.WaitGroup
	for range min(maxWorkers, n) - 1 {
		workers.Go(work)
	}
	work() // this goroutine is one of the workers
	workers.Wait()
}
