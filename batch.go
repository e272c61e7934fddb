package murmurate

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// batchPart is how many checks of one batch are on their way at one time, within one
	// deadline: many long batches must not fill the queue to a peer.
	batchPart = 128
	// batchWorkers bounds the checks by several policies of one batch, and the renewals of
	// leases, that wait for other nodes at the same time.
	batchWorkers = 64
)

// CheckAll decides rs and answers in their order. One bad request does not
// spoil the others. The checks of one batch are decided in no particular
// order among themselves; those for one other node travel together.
func (n *Node) CheckAll(ctx context.Context, rs []policy.Request) []policy.Outcome {
	outcomes := make([]policy.Outcome, len(rs))
	b := batches.Get().(*batch)
	defer batches.Put(b)
	for from := 0; from < len(rs); from += batchPart {
		to := min(from+batchPart, len(rs))
		b.decide(ctx, n, rs[from:to], outcomes[from:to])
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
func (b *batch) decide(ctx context.Context, n *Node, rs []policy.Request, outcomes []policy.Outcome) {
	rs = b.requests[:copy(b.requests[:], rs)]
	limits := make([]policy.LimitResult, b.sort(n, rs, outcomes))
	var joint sync.WaitGroup
	if len(b.joint) > 0 {
		joint.Go(func() { b.decideJoint(ctx, n, outcomes) })
	}
	if !n.hasEnded() {
		n.router.DoEach(ctx, b.jobs)
	}
	for k, i := range b.single {
		s, o := &b.scratches[i], &outcomes[i]
		if o.Err = b.jobs[k].Err; o.Err != nil {
			n.undecided(ctx, mode(&s.applied[0], &rs[i]), o.Err, s)
		}
		o.Decision.Limits, limits = limits[:0:len(s.results)], limits[len(s.results):]
		n.conclude(&rs[i], s, &o.Decision)
	}
	joint.Wait()
	for i := range rs { // no key stays behind
		clear(b.scratches[i].applied)
	}
	clear(rs)
}

// sort answers what needs no counter and lists the rest. It returns how many limits the
// jobs have.
func (b *batch) sort(n *Node, rs []policy.Request, outcomes []policy.Outcome) (limits int) {
	b.single, b.joint, b.jobs = b.single[:0], b.joint[:0], b.jobs[:0]
	for i := range rs {
		r, s, o := &rs[i], &b.scratches[i], &outcomes[i]
		op := opOf(r)
		switch o.Err = n.resolve(asking{op: op, named: byFingerprint(op, r)}, r, s); {
		case o.Err != nil:
		case len(s.applied) != 1:
			b.joint = append(b.joint, i)
		case n.begin(r, s, &o.Decision):
			b.single = append(b.single, i)
			b.jobs = append(b.jobs, limiter.Job{Call: &s.call, Results: s.results, Err: ErrClosed}) // unless it is asked
			limits += len(s.results)
		}
	}
	return limits
}

// decideJoint decides the requests of several policies, which take several steps each.
func (b *batch) decideJoint(ctx context.Context, n *Node, outcomes []policy.Outcome) {
	inParallel(len(b.joint), func(k int) {
		i := b.joint[k]
		s := &b.scratches[i]
		outcomes[i].Decision, outcomes[i].Err = n.every(ctx, s.what, &b.requests[i], s.applied)
	})
}

// inParallel does what is to be done for 0 to n-1, and returns when all is done.
func inParallel(n int, do func(i int)) {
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
