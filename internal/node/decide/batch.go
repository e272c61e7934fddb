package decide

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// chunkSize is how many checks of a batch are in flight at once, under one deadline. It keeps
	// long batches from filling the queue to a peer.
	chunkSize = 128
	// maxKeptBatches is how many batches keep their policies and keys while they wait in the queue.
	maxKeptBatches = 32
	// maxWorkers is the most goroutines that one InParallel uses.
	maxWorkers = chunkSize
	// maxSequential is for how long local checks with several calls are decided one after another.
	// The rest run in parallel, because even a local check pauses at the holds of other requests.
	maxSequential = time.Millisecond
)

// CheckAllInto implements murmurate.Node.CheckAllInto.
func (e *Engine) CheckAllInto(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome {
	outcomes := slices.Grow(old[:0], len(rs))[:len(rs)]
	var patience overload.Patience
	for from := 0; from < len(rs); from += chunkSize {
		to := min(from+chunkSize, len(rs))
		began := e.Stopwatch()
		e.checkChunk(ctx, &patience, rs[from:to], outcomes[from:to])
		e.observeBatch(ctx, began, rs[from:to], outcomes[from:to])
	}
	return outcomes
}

// checkChunk decides at most chunkSize requests, and fills outcomes.
func (e *Engine) checkChunk(ctx context.Context, patience *overload.Patience, rs []policy.Request, outcomes []policy.Outcome) {
	for i := range rs {
		outcomes[i].Err = nil
	}
	b := e.newBatch(rs, outcomes)

	var permit overload.Permit
	defer permit.Release(true) // an observer may panic
	var gaveUp error
	demand := b.demand(e)
	if !e.options.Queue.TryEnter(&demand, &permit) {
		f := b.flow()

		// A batch takes far more memory than its requests. So if many wait, it is dropped and made again.
		crowded := e.waitingBatches.Add(1) > maxKeptBatches
		if crowded {
			b.release()
		}
		permit, gaveUp = e.wait(ctx, demand, f, patience)
		e.waitingBatches.Add(-1)
		if crowded {
			b = e.newBatch(rs, outcomes)
		}
	}

	if gaveUp == nil {
		if e.options.Spellings.WereSeparate() {
			b.uniteSpellings(ctx, e)
		}
		b.resolveAtOwners(ctx, e)
	} else {
		b.giveUp(e, gaveUp)
	}
	b.run(ctx, e, outcomes)
	if permit.Held() {
		permit.Release(b.answered())
	}
	b.release()
}

// batch is the state of one chunk of checks. requests, checks and the caller's outcomes share their indexes.
//
// Invariants, once prepare has run:
//
//   - jobs[k] is the only call of checks[single[k]].
//   - A check in multiple has several calls. So no check is in both lists, and the two lists can be
//     decided concurrently.
type batch struct {
	requests []policy.Request
	checks   [chunkSize]check
	// valid holds the indexes of the requests whose policies were found.
	valid []int
	// deadline is set if the checks have already used some of their time.
	deadline time.Time
	// single holds the indexes of the checks that make one call, and jobs holds those calls.
	single []int
	jobs   []limiter.Job
	// multiple holds the indexes of the checks that make several calls.
	multiple []int
}

var batchPool = sync.Pool{New: func() any { return new(batch) }}

// newBatch finds the policies and keys of the requests whose outcomes have no error yet.
func (e *Engine) newBatch(rs []policy.Request, outcomes []policy.Outcome) *batch {
	b := batchPool.Get().(*batch)
	b.requests = rs
	b.valid = b.valid[:0]
	b.deadline = time.Time{}
	cloned := false
	for i := range outcomes {
		c := &b.checks[i]
		o := &outcomes[i]
		if o.Err != nil {
			continue
		}

		c.action = actionOf(&rs[i])
		if c.byFingerprint && !cloned {
			// resolve may replace a fingerprint with its key, which the caller must not see.
			b.requests = slices.Clone(rs)
			cloned = true
		}
		c.deadline = time.Time{}
		c.refusal = nil
		o.Err = e.resolve(c, &b.requests[i])
		if o.Err == nil {
			b.valid = append(b.valid, i)
		}
	}
	return b
}

// release drops the keys that b holds, and returns it to the pool.
func (b *batch) release() {
	for i := range b.requests {
		b.checks[i].dropKeys()
	}
	b.requests = nil
	batchPool.Put(b)
}

// run decides the requests, and fills outcomes. The checks that make only one call are routed as one batch.
func (b *batch) run(ctx context.Context, e *Engine, outcomes []policy.Outcome) {
	b.prepare(e, outcomes)
	if invariants.Enabled {
		b.checkInvariants()
	}

	routing := b.withPriority(ctx)
	var multiple sync.WaitGroup
	if len(b.multiple) > 0 {
		multiple.Go(func() { b.decideMultiple(routing, e, outcomes) })
	}
	if !e.closed() {
		e.options.Router.DoEachBy(routing, b.deadline, b.jobs)
	}

	b.fallBack(ctx, e)
	b.allocateLimits(outcomes)
	for _, i := range b.single {
		outcomes[i].Err = e.finish(&b.checks[i], &b.requests[i], &outcomes[i].Decision)
	}
	multiple.Wait()
}

// withPriority returns ctx without overtime, if all checks prefer a share. Otherwise the batch has to wait anyway.
func (b *batch) withPriority(ctx context.Context) context.Context {
	waits := func(i int) bool { return !b.checks[i].prefersShare() }
	if slices.ContainsFunc(b.single, waits) || slices.ContainsFunc(b.multiple, waits) {
		return ctx
	}
	return overload.WithPriority(ctx, overload.Prompt)
}

// uniteSpellings is [Engine.uniteSpellings] for all checks at once.
func (b *batch) uniteSpellings(ctx context.Context, e *Engine) {
	var due []int
	for _, i := range b.valid {
		if e.needsUnion(&b.checks[i], &b.requests[i]) {
			due = append(due, i)
		}
	}
	if len(due) == 0 {
		return
	}
	indexes := due // the closure would move due to the heap in every batch
	InParallel(len(indexes), func(k int) { e.uniteSpellings(ctx, &b.checks[indexes[k]], &b.requests[indexes[k]]) })
}

// resolveAtOwners takes the steps of [Engine.resolveAtOwners], each with one round of peeks for the whole batch.
func (b *batch) resolveAtOwners(ctx context.Context, e *Engine) {
	var dependent []int
	var former formerKeys
	for _, i := range b.valid {
		if c := &b.checks[i]; c.dependsOnCounters() {
			dependent = append(dependent, i)
			former.add(e, c.applied)
		}
	}
	deadline := former.use(ctx, e)

	var covered coveredChecks
	for _, i := range dependent {
		covered.add(e, &b.checks[i], &b.requests[i])
	}
	b.deadline = covered.findBans(ctx, e, deadline)

	for _, i := range dependent {
		e.findSubjects(&b.checks[i], &b.requests[i])
	}
}

// prepare builds the calls of the valid requests, and finishes the checks that need none.
func (b *batch) prepare(e *Engine, outcomes []policy.Outcome) {
	b.single = b.single[:0]
	b.multiple = b.multiple[:0]
	b.jobs = b.jobs[:0]
	for i := range outcomes {
		r := &b.requests[i]
		c := &b.checks[i]
		o := &outcomes[i]
		c.deadline = b.deadline
		if o.Err == nil {
			o.Err = e.prepare(c, r)
		}
		switch {
		case o.Err != nil:
			o.Decision = policy.Decision{}
		case c.refusal != nil:
			c.refuse()
			o.Err = e.finish(c, r, &o.Decision)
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
