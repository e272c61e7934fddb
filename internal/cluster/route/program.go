package route

import (
	"errors"
	"time"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/cluster/base"
)

// What a program has done can be neither refunded nor charged later. So unlike other calls, a
// program waits out a failover, and is sent again only if it has certainly not run.

const (
	// outageFor is how long programs stop waiting for a failover after one has found no owner. Each
	// further one renews it, so it ends soon after the outage.
	outageFor = 2 * time.Second
	// replicaWait is the time for reading a replica, after a program's own time has passed.
	replicaWait = 100 * time.Millisecond
)

// finishProgram implements retry for an Execute.
func (rt *retrier) finishProgram() error {
	err := rt.runProgram(rt.job.Err)
	if err != nil {
		rt.observeFailure(err)
	}
	if errors.Is(err, base.ErrUnreachable) && !errors.Is(err, errors.ErrUnsupported) {
		rt.copyValues()
	}
	return err
}

// runProgram is like run for an Execute.
func (rt *retrier) runProgram(err error) error {
	r, call := rt.router, rt.job.Call
	for asked := 1; ; asked++ {
		if late, unanswered := errors.AsType[*latecall.Error](err); unanswered {
			err = rt.awaitReply(late)
		}
		elsewhere, redirected := errors.AsType[*base.ElsewhereError](err)
		if !redirected && !errors.Is(err, base.ErrNotSent) && !errors.Is(err, base.ErrNoSession) && !errors.Is(err, base.ErrNoOwner) {
			return err
		}
		next := r.locator.Decider(r.view(), call)
		if redirected && elsewhere.Holder != "" && elsewhere.Holder != rt.to {
			next = elsewhere.Holder
		}
		// A member that is only slow, or expects an owner soon, is no sign of an outage.
		outage := redirected && elsewhere.Holder == rt.to || !redirected && !r.view().Awaits(rt.to)
		untried := next != rt.to && asked <= eagerRedirects
		if outage && !untried && r.clock.Now().Mono < r.outageUntil.Load() || !rt.backOff(next, asked) {
			if outage && rt.ctx.Err() == nil {
				r.outageUntil.Store(r.clock.Now().Mono + int64(outageFor))
			}
			if redirected {
				err = r.export(&base.UnreachableError{Member: rt.to, Err: err})
			}
			return err
		}
		rt.to, err = next, r.tryMember(rt.ctx, rt.deadline, next, call, rt.job.Results)
	}
}

// awaitReply waits until the deadline for the outcome of a program that a silent member was sent.
func (rt *retrier) awaitReply(late *latecall.Error) error {
	select {
	case <-late.Done:
	case <-time.After(time.Until(rt.deadline)):
	case <-rt.ctx.Done():
	}
	rt.late = []attempt{{rt.to, late}}
	err := rt.lateOutcome(0)
	if p := rt.job.Call.Program; err == nil {
		p.Status, p.Reply = late.Program.Status, late.Program.Reply
	}
	return err
}

// copyValues gives the share the values of a program that no owner has answered. It asks the member
// that has taken over, or else the standby.
func (rt *retrier) copyValues() {
	r, call := rt.router, rt.job.Call
	for _, holder := range [...]string{r.locator.Decider(r.view(), call), r.locator.Standby(call.Subject)} {
		if rt.lateAt(holder) < 0 && r.consult(rt.ctx, time.Now().Add(replicaWait), holder, call) {
			return
		}
	}
}
