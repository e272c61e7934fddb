package route

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/internal/base/admission"
	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/timing"
)

// Load is the part of an [admission.Queue] that tells of an overload. During one, the router waits
// longer for calls, and retries them less often.
type Load interface {
	InTurns() bool
	Backlogged() bool
	Swamped() bool
	WindowFull() bool
}

type noLoad struct{}

func (noLoad) InTurns() bool    { return false }
func (noLoad) Backlogged() bool { return false }
func (noLoad) Swamped() bool    { return false }
func (noLoad) WindowFull() bool { return false }

// overloaded reports whether checks have to wait in the queue. A flood of batches fills a window a second
// or two before this node finds its own processor short.
func (r *Router) overloaded() bool { return r.load.InTurns() || r.load.WindowFull() }

// TimeForCall returns how long a call that starts now may take, apart from the deadline of ctx.
func (r *Router) TimeForCall(ctx context.Context) time.Duration {
	if r.fixedDeadline || !r.overloaded() {
		return r.deadline
	}

	// The queue keeps most calls quick. But a few meet several stalls in a row, and refusing those
	// would punish innocent callers. A silent owner still ends the wait at the usual time.
	extended := timing.OverloadDeadline
	if timeout, stated := ctx.Value(admission.CallerTimeout{}).(time.Duration); stated {
		extended = min(extended, timeout/3) // the queue may have taken half, and the answer needs time too
	}
	return max(extended, r.deadline)
}

// callDeadline returns the deadline of a call made at now (Instant.Mono): the given deadline,
// or the router's if that is zero, but no later than that of ctx.
func (r *Router) callDeadline(ctx context.Context, deadline time.Time, now int64) time.Time {
	if deadline.IsZero() {
		deadline = r.clock.TimeAt(now).Add(r.TimeForCall(ctx))
	}
	if end, limited := ctx.Deadline(); limited && end.Before(deadline) {
		return end
	}
	return deadline
}

// replicaDeadline returns until when the standby may be asked about a call that has failed.
//
// In an overload, many calls use up their deadline together before any is hedged. They get a little more
// time, because a share that knew nothing would admit each spent key among them.
func (r *Router) replicaDeadline(ctx context.Context, deadline time.Time) time.Time {
	if r.fixedDeadline || !r.overloaded() || r.load.Swamped() { // a swamped node refuses the check anyway
		return deadline
	}

	extended := deadline.Add(timing.ReplicaWait)
	if end, limited := ctx.Deadline(); limited && end.Before(extended) {
		return deadline
	}
	return extended
}

// localDeadline is like callDeadline for a call that waits for this node's disk or standby. A
// latecall.OwnDeadline in ctx replaces the deadline of ctx.
func (r *Router) localDeadline(ctx context.Context, deadline time.Time) time.Time {
	now := r.clock.Now().Mono
	end, replaced := ctx.Value(latecall.OwnDeadline{}).(time.Time)
	if !replaced {
		return r.callDeadline(ctx, deadline, now)
	}
	deadline = r.callDeadline(context.WithoutCancel(ctx), deadline, now)
	if end.Before(deadline) {
		return end
	}
	return deadline
}
