package cluster

import (
	"context"
	"time"
	"unsafe"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/cluster/route"
	"github.com/murmurate/murmurate/limiter"
)

// RouterOptions configures a Router.
//
// Deprecated: Use murmurate.Options.
type RouterOptions struct {
	// View returns the current View. Required.
	View func() *View
	// Owner decides the calls for this node's own partitions. Required.
	Owner *Owner
	// Deadline bounds a call that leaves the node or waits for a disk. 0: the call waits up
	// to 800 ms for an owner that is alive.
	Deadline time.Duration
	// Observe is called with the outcome of each forwarded call, concurrently. It may be nil.
	Observe func(Forwarded)
}

// Router sends each call to the owner of its subject, which may be this node.
//
// Deprecated: Use murmurate.Start, and the node's Check and CheckAll.
type Router struct {
	impl *route.Router
}

// NewRouter returns a Router.
//
// Deprecated: Use murmurate.Start, and the node's Check and CheckAll.
func NewRouter(o RouterOptions) *Router {
	options := route.Options{
		View: internalViews(o.View), Local: o.Owner.impl, Locator: o.Owner.impl,
		Clock: o.Owner.clock, Hot: o.Owner.hot, Deadline: o.Deadline,
		Export: func(e *clustertypes.UnreachableError) error { return (*UnreachableError)(e) },
	}
	if o.Owner.share != nil {
		options.Share = o.Owner.share.impl()
	}
	o.Owner.impl.SetDeadline(o.Deadline)
	if o.Observe != nil {
		options.Observe = func(f route.Forwarded) { o.Observe(Forwarded(f)) }
	}
	return &Router{impl: route.New(options)}
}

// Do has call decided and fills results, which has one element for each
// charge. It returns within the deadline.
//
// It returns limiter.ErrFull if the owner has no room, and nothing was charged then. Other failures
// are an *UnreachableError, and the call may have been charged if it was sent.
func (r *Router) Do(ctx context.Context, call *limiter.Call, results []limiter.Result) error {
	return r.impl.Do(ctx, call, results)
}

// DoEach is [Router.Do] for many independent calls, within one deadline. It sets the Err of each job.
//
// Local calls are decided inline, and the calls for one member are sent together. Only a call that
// waits for a disk or a handoff gets a goroutine.
func (r *Router) DoEach(ctx context.Context, jobs []limiter.Job) { r.impl.DoEach(ctx, jobs) }

// DoEachBy is DoEach with a deadline in place of the router's. Zero: the router's.
func (r *Router) DoEachBy(ctx context.Context, deadline time.Time, jobs []limiter.Job) {
	r.impl.DoEachBy(ctx, deadline, jobs)
}

// DoAll has several calls decided by the owners of their subjects. All must have the same Op. Takes
// and Acquires are all or nothing, and other calls are independent. It returns within the deadline,
// with the results of every ask filled in.
//
// Calls that are far from their limits are charged at all owners at once, and taken back if one is
// denied. That needs owners and sessions that support tentative charges.
//
// Other Takes are held one after another, the smallest capacity first. The last is taken, and then the
// others are confirmed together; Acquires work the same way. The first denial cancels all holds, and
// the results show the counters after that. A denial that is caused only by other callers' open
// holds is retried once. A single Take needs no hold. Shadow asks are decided last. If the owners
// are slow, the remaining holds are made together.
//
// If an owner does not decide a call, Err is set, and instead(i) must apply the policy's failure
// mode: it fills the Results of asks[i] according to the call's Op, or denies. If it admits a hold,
// it is called again to confirm or cancel it. Calls of instead do not overlap.
//
// Each subject is charged at most once, and none if a hold is denied. If a last Take or a
// confirmation gets no answer, instead is asked for a Take. If that denies, the units that
// the other calls have charged are refunded in the background, provided that the Owner has
// a Share. Ask.Taken says which may have slots, which the caller should release.
func (r *Router) DoAll(ctx context.Context, asks []Ask, instead func(i int)) {
	r.impl.DoAll(ctx, internalAsks(asks), instead)
}

// Immediate reports whether DoAll could now decide asks without waiting for another member or a disk.
// It does not account for an Acquire, a Release, a Reset or a refund, which also wait for the standby.
func (r *Router) Immediate(asks []Ask) bool { return r.impl.Immediate(internalAsks(asks)) }

// Ask is one of several calls that are decided together.
//
// Deprecated: Use murmurate.Node.Check, which decides all matching policies together.
type Ask struct {
	// Call is a Take, Peek, Reset, Acquire, Renew, Release or Settle. While DoAll runs, its
	// Op, Hold and Lapse describe the current step.
	Call *limiter.Call
	// Results receives the answer, one element for each charge.
	Results []limiter.Result
	// Shadow keeps the call out of the decision. It is taken separately if the others are
	// admitted, and only read if they are denied.
	Shadow bool
	// Err is why the owner did not decide, as [Router.Do] returns it. Results then come from
	// DoAll's instead.
	Err error
	// Taken is set if a Take or an Acquire was charged, or may have been.
	Taken bool
}

// Admitted reports whether every limit of the call admits it.
func (a *Ask) Admitted() bool { return (*route.Ask)(a).Admitted() }

// internalAsks returns asks itself, not a copy: the router writes to them while the
// caller's failure mode reads them. The pointer conversion compiles only as long as the
// two types have the same fields.
func internalAsks(asks []Ask) []route.Ask {
	return unsafe.Slice((*route.Ask)(unsafe.SliceData(asks)), len(asks)) //nolint:gosec // the element types are identical
}
