package route

import (
	"errors"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/timing"
)

// The retrier collects the facts about a late call, and [overload.Judge] decides whether it goes on.

// Meter is the part of a [overload.Meter] that a Router uses.
type Meter interface {
	Load() overload.Load
	Refresh() overload.Load
	NotePeerDelay(time.Duration)
}

// mayWait updates rt.owner, and reports whether the call goes on. Its arguments are those of classifyOwner.
func (rt *retrier) mayWait(err error, expected bool) bool {
	rt.owner = rt.classifyOwner(err, expected)
	stage := rt.stage()
	if rt.judge(stage) != overload.Wait {
		return false
	}
	rt.hadOvertime = stage == overload.InOvertime
	return true
}

// classifyOwner returns what is known about the owner after the latest attempt has failed with err.
// expected says whether another attempt may succeed.
func (rt *retrier) classifyOwner(err error, expected bool) overload.Owner {
	v := rt.router.view()
	within := rt.load.LiveWithin()
	switch {
	case !expected:
		return cluster.OwnerAfter(err)
	case errors.Is(err, cluster.ErrNotKept), rt.outage:
		// The member answers, but not because it is about to decide the call.
	case cluster.IsElsewhere(err):
		// No member decides the key at the moment. If none has failed, they are only slow to agree.
		if v.AllAnswered(within) {
			return overload.Live
		}
	case v.Answered(rt.to, within):
		return overload.Live
	}
	return overload.Expected
}

// judge returns what becomes of the call if it is at that stage.
func (rt *retrier) judge(stage overload.Stage) overload.Action {
	check := overload.Check{Owner: rt.owner, Stage: stage, Priority: rt.router.Priority(rt.ctx), Kind: rt.kind}
	action, _ := overload.Judge(rt.load, check)
	return action
}

// stage returns how much of its time the call has used.
func (rt *retrier) stage() overload.Stage {
	now := time.Now()
	switch {
	case rt.ctx.Err() != nil:
		return overload.OutOfTime
	case now.Before(rt.deadline):
		return overload.BeforeDeadline
	case now.Before(rt.overtimeEnd):
		return overload.InOvertime
	default:
		return overload.OutOfTime
	}
}

// stageEnd returns until when the call waits, unless the facts change.
func (rt *retrier) stageEnd() time.Time {
	if time.Now().Before(rt.deadline) && rt.load.Slack() == 0 {
		return rt.deadline
	}
	return rt.overtimeEnd
}

// noteLateReply follows a reply from a member that had seemed silent. A node in the client role gets no
// heartbeats, so only such replies tell it that the owners are busy.
func (rt *retrier) noteLateReply() {
	const assumedDelay = 2 * overload.MinDelay // a call and its reply wait twice, and silence takes 300 ms to show
	if r := rt.router; r.view().Role == cluster.RoleClient {
		r.meter.NotePeerDelay(assumedDelay)
	}
}

// replicaDeadline returns until when a replica may be asked about a call that falls back to the share.
func (rt *retrier) replicaDeadline() time.Time {
	keepsDeadline := rt.router.fixedDeadline || (rt.load.Idle() && !rt.hadOvertime)
	if keepsDeadline {
		return rt.deadline
	}

	// The call may have used up its time, and a share that knew nothing would admit a spent key.
	wait := timing.ReplicaWait
	if rt.load.Slack() > 0 {
		wait = max(wait, time.Until(rt.overtimeEnd))
	}
	wait = max(wait, time.Until(rt.deadline))
	return withinContext(rt.ctx, time.Now().Add(wait))
}

// explainLateness marks the final error of a call whose owner is live.
func (rt *retrier) explainLateness(err error) error {
	if rt.owner == overload.Live && errors.Is(err, cluster.ErrUnreachable) {
		return &cluster.LateError{Err: err}
	}
	return err
}
