package cluster

import (
	"context"
	"time"
	"unsafe"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/route"
	"github.com/murmurate/murmurate/limiter"
)

// Forwarded is what became of one call that went to another node.
type Forwarded string

// The outcomes of a forward, used as metric labels.
const (
	ForwardOK          Forwarded = "ok"
	ForwardRedirected  Forwarded = "redirected"
	ForwardFull        Forwarded = "full"
	ForwardUnreachable Forwarded = "unreachable"
	ForwardCancelled   Forwarded = "cancelled" // the caller did not wait
	ForwardReturned    Forwarded = "returned"  // no check: what was left of a lease
)

// Forwards lists every outcome.
func Forwards() []Forwarded {
	return []Forwarded{ForwardOK, ForwardRedirected, ForwardFull, ForwardUnreachable, ForwardCancelled, ForwardReturned}
}

// RouterOptions configures a Router.
type RouterOptions struct {
	// View returns the current View. Required.
	View func() *View
	// Owner decides the calls for this node's own partitions. Required.
	Owner *Owner
	// Deadline bounds a call that leaves the node or waits for a disk. 0: the call waits up
	// to 800 ms for an owner that is alive.
	Deadline time.Duration
	// Observe hears of every forward, of several at once. Nil: nobody does.
	Observe func(Forwarded)
}

// Router has each call decided by the owner of its subject.
type Router struct {
	impl *route.Router
}

// NewRouter returns a Router.
func NewRouter(o RouterOptions) *Router {
	options := route.Options{
		View: internalViews(o.View), Local: o.Owner.impl, Locator: o.Owner.impl,
		Clock: o.Owner.clock, Hot: o.Owner.hot, Deadline: o.Deadline,
		Export: func(e *base.UnreachableError) error { return (*UnreachableError)(e) },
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
// limiter.ErrFull: the owner has no room, nothing was charged. Otherwise an
// *UnreachableError; the call may have been charged if it was sent.
func (r *Router) Do(ctx context.Context, call *limiter.Call, results []limiter.Result) error {
	return r.impl.Do(ctx, call, results)
}

// DoEach is [Router.Do] for many calls, each by itself and all within one deadline. Each is
// given the Err that Do would return.
//
// This node's own are decided in passing, and those of one member travel together. Only a
// call that has something else to wait for, a disk or counters on their way, has a goroutine.
func (r *Router) DoEach(ctx context.Context, jobs []limiter.Job) { r.impl.DoEach(ctx, jobs) }

// DoEachBy is DoEach with a deadline in place of the router's. Zero: the router's.
func (r *Router) DoEachBy(ctx context.Context, deadline time.Time, jobs []limiter.Job) {
	r.impl.DoEachBy(ctx, deadline, jobs)
}

// DoAll has the asks decided by the owners of their subjects: Takes, or
// Acquires, all or nothing, other calls each by itself. All must have the same
// Op. It returns within the deadline, and every ask has its answer then.
//
// Takes are held one after the other, the smallest capacity first. The last
// is taken, and then the others are confirmed at one time; an Acquire is held,
// acquired and occupied alike. At the first
// denial all are cancelled, and the answers say what the counters then hold.
// A denial that only the open holds of others cause is asked once more. A
// single Take is just taken. What is in shadow is asked for after that.
//
// When an owner does not decide a call, for whatever reason, Err is set and
// instead(i) must fill the Results of asks[i] as the call's Op says, or deny:
// it is the policy's failure mode. If it admits a hold it is called again to
// confirm or cancel it. Calls of instead do not overlap.
//
// Each subject is charged at most once, and none if a hold is denied. If a last Take or a
// confirmation gets no answer, instead is asked for a Take. If that denies, the units that
// the other calls have charged are refunded in the background, provided that the Owner has
// a Share. Ask.Taken says which may have slots, which the caller should release.
func (r *Router) DoAll(ctx context.Context, asks []Ask, instead func(i int)) {
	r.impl.DoAll(ctx, internalAsks(asks), instead)
}

// Immediate reports whether DoAll would, as things are, take or look for asks without waiting
// for another member or for a disk.
func (r *Router) Immediate(asks []Ask) bool { return r.impl.Immediate(internalAsks(asks)) }

// Ask is one of several calls that are decided together.
type Ask struct {
	// Call is a Take, Peek, Reset, Acquire, Renew, Release or Settle. While DoAll
	// runs its Op, Hold and Lapse say what is asked for at the moment.
	Call *limiter.Call
	// Results receives the answer, one element for each charge.
	Results []limiter.Result
	// Shadow keeps the call out of the decision: it is taken by itself if the
	// others are admitted, and looked at if they are denied.
	Shadow bool
	// Err is why the owner did not decide, as [Router.Do] returns it. Results
	// are then what DoAll's instead made of it.
	Err error
	// Taken is set if the call of a Take or an Acquire has been charged, or may
	// have been, for all that is known.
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
