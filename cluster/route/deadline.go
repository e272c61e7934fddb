package route

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// TimeForCall returns the time until the deadline of a call that starts now, apart from that of ctx.
func (r *Router) TimeForCall(ctx context.Context) time.Duration {
	if r.fixedDeadline || r.meter.Load().Idle() {
		return r.deadline
	}

	// Overtime alone would not do, because holds expire and writes are rolled back at the deadline.
	return max(withinCallersTimeout(ctx, timing.BusyDeadline), r.deadline)
}

// withinCallersTimeout shortens a call's time so that a remote caller gets the answer before it gives up.
func withinCallersTimeout(ctx context.Context, d time.Duration) time.Duration {
	if u := overload.UrgencyOf(ctx); u.HasCallerTimeout {
		return min(d, u.CallerTimeout/3) // the queue may have taken half, and the answer needs time too
	}
	return d
}

// callDeadline returns the deadline of a call made at now (Instant.Mono): the given deadline,
// or the router's if that is zero, but no later than that of ctx.
func (r *Router) callDeadline(ctx context.Context, deadline time.Time, now int64) time.Time {
	if deadline.IsZero() {
		deadline = r.clock.TimeAt(now).Add(r.TimeForCall(ctx))
	}
	return withinContext(ctx, deadline)
}

// withinContext returns t, or the deadline of ctx if that is earlier.
func withinContext(ctx context.Context, t time.Time) time.Time {
	if end, limited := ctx.Deadline(); limited && end.Before(t) {
		return end
	}
	return t
}

// Priority returns what matters most to a caller, if its call is late.
func (r *Router) Priority(ctx context.Context) overload.Priority {
	priority := overload.UrgencyOf(ctx).Priority
	if r.fixedDeadline {
		return max(priority, overload.Prompt)
	}
	return priority
}

// overtimeEnd returns until when a call may wait for an owner that is only slow. It counts from the
// deadline, so the steps of one request share their overtime too.
func (r *Router) overtimeEnd(ctx context.Context, deadline time.Time, kind overload.Kind) time.Time {
	longest := overload.Check{Priority: r.Priority(ctx), Kind: kind}.Overtime()
	if longest == 0 {
		return deadline
	}
	usual := r.TimeForCall(ctx)
	total := withinCallersTimeout(ctx, usual+longest)
	overtime := total - usual // negative if the caller's timeout is very short
	end := withinContext(ctx, deadline.Add(overtime))
	if end.Before(deadline) {
		return deadline
	}
	return end
}

// kindOf returns what sort of call [overload.Judge] takes call for.
func kindOf(call *limiter.Call) overload.Kind {
	switch {
	case call.Purpose != limiter.ForCheck:
		return overload.Background
	case !cluster.Durable(call):
		return overload.Ordinary
	case !call.Unpooled:
		return overload.DurableOrShare
	case isJoined(call):
		return overload.Joined
	default:
		return overload.Durable
	}
}

// localDeadline is like callDeadline for a call that waits for this node's disk or standby. An
// [overload.Urgency.OwnDeadline] replaces the deadline of ctx.
func (r *Router) localDeadline(ctx context.Context, deadline time.Time) time.Time {
	now := r.clock.Now().Mono
	end := overload.UrgencyOf(ctx).OwnDeadline
	if end.IsZero() {
		return r.callDeadline(ctx, deadline, now)
	}
	deadline = r.callDeadline(context.WithoutCancel(ctx), deadline, now)
	if end.Before(deadline) {
		return end
	}
	return deadline
}

// storeBy returns until when call may wait for this node's disk or standby.
func (r *Router) storeBy(ctx context.Context, deadline time.Time, call *limiter.Call) time.Time {
	if time.Until(deadline) > 0 && r.meter.Load().Slack() == 0 {
		return deadline
	}
	// The nodes are slow, or an earlier step of the request has needed overtime.
	return r.overtimeEnd(ctx, deadline, kindOf(call))
}
