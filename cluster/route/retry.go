package route

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// eagerRedirects is how many redirects are followed without a pause.
	eagerRedirects = 3
	// The pause between two attempts doubles, up to the deadline divided by pausesPerDeadline
	// or maxPause, whichever is less.
	pausesPerDeadline = 6
	maxPause          = 10 * time.Millisecond
	// A node that is short of CPU always pauses for the deadline divided by busyPauses. Otherwise the calls that
	// wait for an owner would take the processor from the heartbeats and handoffs that they are waiting for.
	busyPauses = 8
	// maxDoublings keeps the doubled pause from overflowing.
	maxDoublings = 12
)

// retrier holds the state of a call whose first attempt has failed. One goroutine uses it.
//
// Invariants:
//
//   - late has at most one attempt for each member.
//   - doubt is set exactly if doubts is positive.
//   - outage is set only for an Execute.
type retrier struct {
	router   *Router
	ctx      context.Context
	deadline time.Time
	job      *limiter.Job
	began    limiter.Instant
	// acceptsShare is false if the caller's failure mode is to allow or deny. The call's Unpooled does not
	// tell that, because avoidPool sets it too.
	acceptsShare bool
	// kind is that of the call as it was made, before avoidPool has changed it.
	kind overload.Kind
	// overtimeEnd is until when the call may wait for an owner that is only slow. It is not before deadline.
	overtimeEnd time.Time
	// hadOvertime is set once the call has gone on waiting after its deadline.
	hadOvertime bool
	// load and owner are what was known after the latest attempt.
	load  overload.Load
	owner overload.Owner
	// to is the member that was tried last.
	to string
	// decider is the member that the Locator named last. After a redirect it can differ from to.
	decider string
	// late holds the attempts that have no reply yet, oldest first.
	late []attempt
	// doubt is the error of the first attempt that has ended but may have been applied, and doubts
	// counts such attempts.
	doubt  error
	doubts int
	// outage is set if the latest attempt of a program has found that its keys have no owner.
	outage bool
}

// attempt is a call that a member has not answered.
type attempt struct {
	member string
	*limiter.LateReplyError
}

// retry continues j after an attempt at the member to has ended with j.Err, which may be nil.
// It follows redirects, and waits for a member that is alive or about to be replaced. The call
// was made at began.
func (r *Router) retry(ctx context.Context, deadline time.Time, began limiter.Instant, to string, j *limiter.Job, acceptsShare bool) error {
	if j.Err == nil {
		return nil
	}
	rt := retrier{router: r, ctx: ctx, deadline: deadline, job: j, began: began, to: to, decider: to, acceptsShare: acceptsShare}
	rt.kind = kindOf(j.Call)
	rt.overtimeEnd = r.overtimeEnd(ctx, deadline, rt.kind)
	err := rt.run(j.Err)
	if j.Call.Op == limiter.Execute {
		rt.finishProgram(err)
		return rt.explainLateness(err)
	}

	if rt.inDoubt() {
		rt.undoAttempts(err)
		err = rt.explainDoubt(err)
	} else {
		err = rt.explainLateness(err)
	}
	if err != nil {
		rt.observeFailure(err)
		rt.prepareFallback(err)
	}
	return err
}

// observeFailure reports a forward that got no answer, once for all its attempts.
func (rt *retrier) observeFailure(err error) {
	switch {
	case cluster.IsElsewhere(err), errors.Is(err, limiter.ErrFull):
		// The member has answered, and observeForward has reported that.
	case rt.to == rt.router.view().Self:
		// The last attempt was not a forward.
	case rt.ctx.Err() != nil:
		rt.router.observe(cluster.ForwardCancelled)
	default:
		rt.router.observe(cluster.ForwardUnreachable)
	}
}

// run makes attempts until one succeeds, the error is final or the time is up. err is the
// error of the first attempt.
func (rt *retrier) run(err error) error {
	r := rt.router
	call := rt.job.Call
	for asked := 1; err != nil; asked++ {
		rt.noteFailure(err)
		if invariants.Enabled {
			rt.checkInvariants()
		}

		rt.load = r.meter.Refresh()
		advice := redirectOf(rt.to, err)
		var next string
		var expected bool
		switch {
		case call.Op == limiter.Execute:
			next, expected = rt.nextForProgram(err, asked)
		case advice.kind == cannotDecide:
			rt.owner = overload.Gone
			return rt.decideFromShare(err)
		default:
			next, expected = rt.nextMember(err)
		}

		waits := rt.mayWait(err, expected)
		if waits {
			rt.backOff(next, asked)
			waits = rt.mayWait(err, expected) // the pause may have used up the time
		}
		if !waits {
			if advice.kind != noRedirect {
				err = r.unreachable(rt.to, err) // callers do not follow redirects
			}
			return err
		}
		err = rt.try(next)
	}
	return nil
}

// try returns the outcome of a late reply if one has arrived, or else that of an attempt at member.
// A member that still has an attempt gets no second one.
func (rt *retrier) try(member string) error {
	i := slices.IndexFunc(rt.late, func(a attempt) bool { return isClosed(a.Done) })
	if i < 0 {
		i = rt.lateAt(member)
	}
	if i >= 0 {
		rt.to = rt.late[i].member
		return rt.lateOutcome(i)
	}

	call := rt.job.Call
	if call.Op == limiter.Hold && rt.inDoubt() {
		// The first hold may have been replicated to this member. The new one needs its own ID, because
		// undoLate will cancel the first.
		call.Hold = token.RandomID[limiter.HoldID]()
	}

	rt.to = member
	return rt.router.tryMember(rt.ctx, rt.stageEnd(), member, call, rt.job.Results)
}

// nextMember returns the member to try after err, and whether to try again.
func (rt *retrier) nextMember(err error) (next string, again bool) {
	v := rt.router.view()
	advice := redirectOf(rt.to, err)
	if advice.kind == askHolder {
		return advice.holder, true
	}

	// An attempt has ended if it was sent and no further reply can come. It may have been applied.
	ended := advice.kind == noRedirect && !isUnanswered(err) && !isUnsent(err)
	if ended && !rt.mayResend(v, err) {
		return "", false
	}

	previous := rt.decider
	rt.decider = rt.router.locator.Decider(v, rt.job.Call)
	if advice.kind == askAgain {
		return rt.decider, true // the member has named no holder, so this node's view is the best guess
	}

	// Go on if the call may be resent, the key has a new owner, the member is only slow, or its standby is
	// about to take over. Otherwise waiting would only delay the failure mode.
	mayAnswer := ended || rt.decider != previous || v.Awaits(rt.to) || rt.awaitsTakeover(v)
	return rt.decider, mayAnswer && rt.decider != ""
}

// backOff waits before next is tried. The first redirects are followed at once, because the counters
// travel the same way as the call or have already arrived.
func (rt *retrier) backOff(next string, asked int) {
	r := rt.router
	if next != rt.to && next == r.view().Self {
		// The call has come back to this node, and the counters may still be on their way here.
		r.locator.AwaitHandoff(rt.ctx, rt.stageEnd(), rt.job.Call.Subject)
	}

	if next == rt.to || asked > eagerRedirects {
		var replied chan struct{} // a late reply ends the pause early
		if len(rt.late) > 0 {
			replied = rt.late[0].Done
		}
		pause := time.NewTimer(min(r.pauseAfter(asked), time.Until(rt.stageEnd())))
		defer pause.Stop()
		select {
		case <-pause.C:
		case <-replied:
		case <-rt.ctx.Done():
		}
	}
}

// pauseAfter returns the pause after that many attempts.
func (r *Router) pauseAfter(attempts int) time.Duration {
	if r.meter.Load().ShortOfCPU() {
		return r.deadline / busyPauses
	}
	doubled := time.Millisecond << min(attempts-1, maxDoublings)
	return min(doubled, r.deadline/pausesPerDeadline, maxPause)
}

// lateAt returns the index of a member's unanswered attempt, or -1.
func (rt *retrier) lateAt(member string) int {
	return slices.IndexFunc(rt.late, func(a attempt) bool { return a.member == member })
}

// lateOutcome returns the current outcome of rt.late[i], and removes the attempt if it has
// finished.
func (rt *retrier) lateOutcome(i int) error {
	late := rt.late[i]
	var err error = late.LateReplyError
	if isClosed(late.Done) {
		rt.late = slices.Delete(rt.late, i, i+1)
		switch {
		case late.Results != nil:
			copy(rt.job.Results, late.Results)
			copy(rt.job.Call.Counter, late.Counter)
			if p := rt.job.Call.Program; p != nil {
				p.Status = late.Program.Status
				p.Reply = late.Program.Reply
			}
			rt.noteLateReply()
			rt.router.observe(cluster.ForwardOK)
			return nil
		case late.Refused:
			err = cluster.ErrNotSent // nothing was charged, so the call is safe to send again
		default:
			err = late.Cause // the attempt has ended without a decision, and stays in doubt
		}
	}
	return rt.router.unreachable(late.member, err)
}

func isClosed(done chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}
