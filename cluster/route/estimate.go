package route

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// A share that starts full would admit a key that is used up. So when an owner does not
// decide a call, the router asks a replica what is left, and the share starts from that. The replica
// may not answer either, so the share also hears the owners' answers, and remembers their denials.

// hedgeFor is how long the router hedges calls after a missed deadline.
const hedgeFor = 10 * time.Second

// Share is this node's fraction of each limit that stays available while its owner is unreachable.
type Share interface {
	// DoFrom decides call from the share, admitting no more than what remains in left.
	// For an Update, the replica's answer is the Result of the call's first operation.
	DoFrom(call *limiter.Call, results, left []limiter.Result) error
	// Learn limits the share to left, a replica's answer to the peek of a call that the failure mode
	// is about to decide.
	Learn(peek *limiter.Call, left []limiter.Result)
	// Heard is given the outcome of each call that may have left this node, so that the share can repeat
	// the owner's denials. results is nil after a failure, and the times are Instant.Mono. Like Undo, it
	// can run with a session locked.
	Heard(call *limiter.Call, results []limiter.Result, asked, now int64)
	// HeardPool is given the results of each call that another node has decided from pooled shares.
	HeardPool(call *limiter.Call, results []limiter.Result, now int64)
	// Denies reports whether the share would repeat an owner's denial for call at now (Instant.Mono).
	Denies(call *limiter.Call, now int64) bool
	// Undo refunds a charge that the caller was not told about. The call was made at asked.
	// Undo can run with a session locked, so it must not block or use a session.
	Undo(call *limiter.Call, results []limiter.Result, asked limiter.Instant)
	// Updated is called for each Update or Execute that succeeds in DoEach.
	Updated(j *limiter.Job)
}

// sharable reports whether a share may decide call.
func (r *Router) sharable(call *limiter.Call) bool {
	return r.share != nil && call.Purpose == limiter.ForCheck && !call.Conserve && !cluster.Durable(call)
}

// learn gives the outcome of q, which has ended at now (Instant.Mono), to the share and the hot-key cache.
func (r *Router) learn(q *hotkey.Question, now int64, err error) {
	if r.share != nil {
		results := q.Results
		if err != nil {
			results = nil
		}
		r.share.Heard(q.Call, results, q.At, now)
	}
	r.updateCache(q, now, err)
}

// learnFromPool follows another node's answer to call.
func (r *Router) learnFromPool(call *limiter.Call, results []limiter.Result) {
	if len(results) > 0 && results[0].Source == limiter.SourceShare && r.sharable(call) {
		r.share.HeardPool(call, results, r.clock.Now().Mono)
	}
}

// avoidPool sets call.Unpooled if this node remembers a denial for it, which the node that counts for
// the pool may not know. It reports whether the caller must clear the field afterwards.
func (r *Router) avoidPool(call *limiter.Call, now int64) bool {
	if r.share == nil || call.Unpooled || !r.share.Denies(call, now) {
		return false
	}
	call.Unpooled = true
	return true
}

// peekOf returns the call that reads a replica's copy of call's counters.
func peekOf(call *limiter.Call) *limiter.Call {
	if call.Op == limiter.Update {
		get := limiter.NewGet(call.Subject, limiter.ForEstimate)
		get.Charges = call.Charges[:1] // the share keeps the answer in the room of their group
		return get
	}
	peek := new(limiter.NewEstimate(call.Subject, call.Charges))
	if call.Op == limiter.Execute {
		peek.Op = limiter.Execute
		peek.Program = &keyspace.Program{Keys: call.Program.Keys}
	}
	return peek
}

// estimate asks a member what its copy of the counters has left. It returns nil if
// the member has no copy or does not answer.
func (r *Router) estimate(ctx context.Context, deadline time.Time, holder string, peek *limiter.Call) []limiter.Result {
	left := make([]limiter.Result, len(peek.Charges))
	v := r.view()
	err := cluster.ErrNoSession
	if holder == v.Self {
		_, err = r.local.Do(peek, left)
	} else if v.Reaches(holder) {
		err = v.Sessions[holder].Do(ctx, deadline, peek, left)
	}
	if err != nil {
		return nil
	}
	return left
}

// fallsToShare reports whether the share decides the call if no owner does.
func (rt *retrier) fallsToShare() bool { return rt.acceptsShare && rt.router.sharable(rt.job.Call) }

// decideFromShare follows the refusal of a member that has the counters, but may not decide. The share
// decides the call, starting from that member's copy.
func (rt *retrier) decideFromShare(refusal error) error {
	r := rt.router
	j := rt.job
	if rt.fallsToShare() && !j.Call.Tentative {
		peek := peekOf(j.Call)
		if left := r.estimate(rt.ctx, rt.replicaDeadline(), rt.to, peek); left != nil {
			if j.Call.Op == limiter.Update {
				j.Call.Counter[0].Result = peek.Counter[0].Result // the value that the share counts on from
			}
			return r.share.DoFrom(j.Call, j.Results, left)
		}
	}
	return r.unreachable(rt.to, refusal)
}

// consult asks a member how much of call's limits remains, and caps this node's share at that. It
// reports whether the member has answered.
func (r *Router) consult(ctx context.Context, deadline time.Time, holder string, call *limiter.Call) bool {
	if !r.sharable(call) {
		return false
	}
	peek := peekOf(call)
	left := r.estimate(ctx, deadline, holder, peek)
	if left != nil {
		r.share.Learn(peek, left)
	}
	return left != nil
}

// consultStandby is consult for the standby of call's subject.
func (r *Router) consultStandby(ctx context.Context, deadline time.Time, call *limiter.Call) {
	r.consult(ctx, deadline, r.locator.Standby(call.Subject), call)
}

// prepareFallback prepares the share for a call that has failed with err, if the share is likely to
// decide it. If the call missed its deadline, later calls are hedged.
func (rt *retrier) prepareFallback(err error) {
	if !errors.Is(err, cluster.ErrUnreachable) || !rt.acceptsShare {
		return
	}
	if rt.judge(overload.OutOfTime) == overload.Refuse {
		return // the owner is only slow, so the call is refused and no share decides it
	}
	r := rt.router
	if !time.Now().Before(rt.deadline) {
		r.hedgeUntil.Store(r.clock.Now().Mono + int64(hedgeFor))
	}
	r.consultStandby(rt.ctx, rt.replicaDeadline(), rt.job.Call)
}

// hedging reports whether a member has missed a deadline within hedgeFor of now
// (Instant.Mono). A flooded node does not hedge, because that doubles its late calls.
func (r *Router) hedging(now int64) bool {
	return now < r.hedgeUntil.Load() && r.meter.Load().Queue != overload.ForCPU
}

// hedge consults the standbys of calls when half of their time has passed, because
// none is left once an owner has missed the deadline. The caller must call stop.
func (r *Router) hedge(ctx context.Context, deadline time.Time, calls ...*limiter.Call) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{}, len(calls))
	timer := time.AfterFunc(time.Until(deadline)/2, func() {
		for _, call := range calls {
			go func() {
				r.consultStandby(ctx, deadline, call)
				done <- struct{}{}
			}()
		}
	})
	return func() {
		cancel()
		if !timer.Stop() {
			// The goroutines read the calls, whose memory the caller is about to reuse.
			for range calls {
				<-done
			}
		}
	}
}
