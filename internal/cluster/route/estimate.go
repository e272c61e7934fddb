package route

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/counter/countercall"
	"github.com/murmurate/murmurate/limiter"
)

// A share that starts full would admit a key that is used up. So when an owner does not
// decide a call, the router asks a replica what is left, and the share starts from that.

// slowFor is for how long after a late answer the router consults standbys in advance.
const slowFor = 10 * time.Second

// Share is this node's part of the available limits.
type Share interface {
	// DoFrom decides call from the share, which admits no more than left says.
	DoFrom(call *limiter.Call, results, left []limiter.Result) error
	// Learn gives the share that bound for a call that the failure mode is about to decide.
	Learn(call *limiter.Call, left []limiter.Result)
	// Undo takes back a charge whose caller was told otherwise. The call was made at asked.
	// Undo can run with a session locked, so it must not block or use a session.
	Undo(call *limiter.Call, results []limiter.Result, asked limiter.Instant)
	// Updated hears of each Update that DoEach has had decided.
	Updated(j *limiter.Job)
}

// sharable reports whether a share may decide call.
func (r *Router) sharable(call *limiter.Call) bool {
	return r.share != nil && call.Purpose == limiter.ForCheck && !call.Conserve && !base.Durable(call)
}

// estimate asks a member what its copy of the counters has left. It returns nil if
// the member has no copy or does not answer.
func (r *Router) estimate(ctx context.Context, deadline time.Time, holder string, call *limiter.Call) []limiter.Result {
	peek := &limiter.Call{Op: limiter.Peek, Purpose: limiter.ForEstimate, Subject: call.Subject, Charges: call.Charges}
	if call.Op == limiter.Update {
		peek = countercall.Get(call.Subject, limiter.ForEstimate)
	}
	left, v := make([]limiter.Result, len(peek.Charges)), r.view()
	err := base.ErrNoSession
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

// spendShare decides a call whose counters are with a member that may not decide it.
// refusal is that member's answer.
func (r *Router) spendShare(ctx context.Context, deadline time.Time, holder string, j *limiter.Job, refusal error) error {
	if r.sharable(j.Call) {
		if left := r.estimate(ctx, deadline, holder, j.Call); left != nil {
			return r.share.DoFrom(j.Call, j.Results, left)
		}
	}
	return r.export(&base.UnreachableError{Member: holder, Err: refusal})
}

// consult tells the share what the standby has left for call.
func (r *Router) consult(ctx context.Context, deadline time.Time, call *limiter.Call) {
	if !r.sharable(call) {
		return
	}
	if left := r.estimate(ctx, deadline, r.locator.Standby(call.Subject), call); left != nil {
		r.share.Learn(call, left)
	}
}

// failed follows a call that has returned err.
func (r *Router) failed(ctx context.Context, deadline time.Time, call *limiter.Call, err error) {
	if !errors.Is(err, base.ErrUnreachable) {
		return
	}
	if !time.Now().Before(deadline) {
		r.slowUntil.Store(r.clock.Now().Mono + int64(slowFor))
	}
	r.consult(ctx, deadline, call)
}

// slow reports whether some member has lately missed a deadline. now is of Instant.Mono.
func (r *Router) slow(now int64) bool { return now < r.slowUntil.Load() }

// hedge consults the standbys of calls when half of their time has passed, because
// none is left once an owner has missed the deadline. The caller must call stop.
func (r *Router) hedge(ctx context.Context, deadline time.Time, calls ...*limiter.Call) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{}, len(calls))
	timer := time.AfterFunc(time.Until(deadline)/2, func() {
		for _, call := range calls {
			go func() {
				r.consult(ctx, deadline, call)
				done <- struct{}{}
			}()
		}
	})
	return func() {
		cancel()
		if !timer.Stop() {
			for range calls {
				<-done
			}
		}
	}
}
