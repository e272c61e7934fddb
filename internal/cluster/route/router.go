package route

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/hotkey"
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

// Local decides the calls whose counters are on this node. It never forwards one.
type Local interface {
	// Has reports whether this node has the counters of subject. Every check calls
	// it, so it must be cheap.
	Has(subject limiter.Subject) bool
	// Do decides call without waiting. A redirect ([base.IsElsewhere]) means that
	// nothing was charged; if it names this node, no node is known that may decide.
	// If kept is not nil, results are the answer only once kept has returned nil.
	Do(call *limiter.Call, results []limiter.Result) (kept base.Kept, err error)
	// Prefetch hints that a call for this counter follows.
	Prefetch(subject limiter.Subject, tag uint64)
}

// Locator knows where counters are.
type Locator interface {
	// Decider returns the member to ask for call, which may be this node. An empty
	// ID means that there is none.
	Decider(v *base.View, call *limiter.Call) string
	// Standby returns the member that has a replica of the counters, or an empty ID.
	Standby(subject limiter.Subject) string
	// AwaitHandoff is called when another member has redirected a call to this
	// node. It waits a moment for the counters, but not beyond the deadline.
	AwaitHandoff(ctx context.Context, deadline time.Time, subject limiter.Subject)
}

// Options configures a Router.
type Options struct {
	// View returns the current View. Required.
	View func() *base.View
	// Local decides the calls for this node's own partitions. Required.
	Local Local
	// Locator finds the counters of the other calls. Required.
	Locator Locator
	// Share decides when the counters are within reach but their holder may not. Nil: nothing does.
	Share Share
	// Clock is the one that Local decides by. Required.
	Clock *base.Clock
	// Hot is the hot-key cache, shared with Local. Nil: there is none.
	Hot *hotkey.Cache
	// Deadline bounds a call that leaves the node or waits for a disk. 0: latecall.Wait.
	Deadline time.Duration
	// Observe hears of every forward, of several at once. Nil: nobody does.
	Observe func(Forwarded)
	// Export converts a failure to the error that callers see, which must wrap the
	// same cause. Nil: they see the failure itself.
	Export func(*base.UnreachableError) error
}

// Router has each call decided by the owner of its subject.
type Router struct {
	view     func() *base.View
	local    Local
	locator  Locator
	share    Share
	clock    *base.Clock
	hot      *hotkey.Cache // nil: there are no hot keys
	deadline time.Duration
	observe  func(Forwarded)
	export   func(*base.UnreachableError) error
	// slowUntil is until when, of Instant.Mono, forwarded calls are hedged.
	slowUntil atomic.Int64
}

// New returns a Router.
func New(o Options) *Router {
	if o.Observe == nil {
		o.Observe = func(Forwarded) {}
	}
	if o.Export == nil {
		o.Export = func(e *base.UnreachableError) error { return e }
	}
	return &Router{
		view: o.View, local: o.Local, locator: o.Locator, share: o.Share, clock: o.Clock, hot: o.Hot,
		deadline: cmp.Or(o.Deadline, latecall.Wait), observe: o.Observe, export: o.Export,
	}
}

// Do has call decided and fills results, which has one element for each
// charge. It returns within the deadline, and by that of ctx.
//
// limiter.ErrFull: the owner has no room, nothing was charged. Otherwise an
// *UnreachableError; if a late reply shows that the call was charged, it is undone.
func (r *Router) Do(ctx context.Context, call *limiter.Call, results []limiter.Result) error {
	return r.DoBy(ctx, time.Time{}, call, results)
}

// DoBy is Do with a deadline. Without one it has the router's, which costs no
// look at the clock unless there is something to wait for.
func (r *Router) DoBy(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	own := r.local.Has(call.Subject)
	if own && !r.contested(call.Subject) {
		kept, err := r.local.Do(call, results)
		if err == nil && kept == nil {
			return nil
		}
		if kept != nil {
			deadline = r.ownBound(ctx, deadline)
		}
		if err = r.outlive(deadline, kept, err); err == nil || !base.IsElsewhere(err) {
			return err
		}
	}
	v, now := r.view(), r.clock.Now()
	to := v.Self // which has the counters, or has just handed them over and knows to whom
	if !own {
		to = r.locator.Decider(v, call)
	}
	q := newQuestion(v, now.Mono, call, results)
	if q.Own = own; r.recall(&q, own || v.Reaches(to)) {
		return nil
	}
	err := r.seek(ctx, r.bound(ctx, deadline, now.Mono), now, to, call, results)
	r.learn(&q, r.clock.Now().Mono, err)
	return err
}

// own decides call here.
func (r *Router) own(deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	kept, err := r.local.Do(call, results)
	return r.outlive(deadline, kept, err)
}

// outlive waits for what Local.Do has returned.
func (r *Router) outlive(deadline time.Time, kept base.Kept, err error) error {
	if err == nil && kept != nil {
		err = kept(time.Until(deadline))
	}
	if errors.Is(err, base.ErrNotKept) {
		return r.export(&base.UnreachableError{Member: r.view().Self, Err: err})
	}
	return err
}

// bound returns the deadline of a call that is made at now, of Instant.Mono. deadline is zero
// unless it replaces the router's.
func (r *Router) bound(ctx context.Context, deadline time.Time, now int64) time.Time {
	if deadline.IsZero() {
		deadline = r.clock.TimeAt(now).Add(r.deadline)
	}
	if end, limited := ctx.Deadline(); limited && end.Before(deadline) {
		return end
	}
	return deadline
}

// ownBound is bound for a call that waits for this node's disk or standby.
func (r *Router) ownBound(ctx context.Context, deadline time.Time) time.Time {
	now := r.clock.Now().Mono
	end, replaced := ctx.Value(latecall.OwnDeadline{}).(time.Time)
	if !replaced {
		return r.bound(ctx, deadline, now)
	}
	if deadline = r.bound(context.Background(), deadline, now); end.Before(deadline) {
		return end
	}
	return deadline
}

// seek has call decided by whoever has the counters of its subject, beginning with the member to.
func (r *Router) seek(ctx context.Context, deadline time.Time, now limiter.Instant, to string, call *limiter.Call, results []limiter.Result) error {
	if r.slow(now.Mono) {
		defer r.hedge(ctx, deadline, call)()
	}
	if err := r.ask(ctx, deadline, to, call, results); err != nil {
		return r.follow(ctx, deadline, now, to, &limiter.Job{Call: call, Results: results, Err: err})
	}
	return nil
}

// ask has call decided by one member, or by nobody if its id is empty.
func (r *Router) ask(ctx context.Context, deadline time.Time, to string, call *limiter.Call, results []limiter.Result) error {
	v := r.view()
	switch {
	case to == "":
		return r.export(&base.UnreachableError{Err: base.ErrNoOwner})
	case to == v.Self:
		return r.own(deadline, call, results)
	case !v.Reaches(to) && !v.Awaits(to):
		return r.export(&base.UnreachableError{Member: to, Err: base.ErrNoSession})
	}
	err := v.Sessions[to].Do(ctx, deadline, call, results)
	return r.forwarded(to, err)
}

// sendOnce sends call to a member without retrying, and ignores the outcome.
func sendOnce(peer base.Peer, call *limiter.Call, results []limiter.Result) {
	_ = peer.Do(context.Background(), time.Now().Add(latecall.Wait), call, results)
}

// forwarded tells what became of a call to a member, and returns the router's error for
// the session's.
func (r *Router) forwarded(to string, err error) error {
	switch {
	case err == nil:
		r.observe(ForwardOK)
	case base.IsElsewhere(err):
		r.observe(ForwardRedirected)
	case errors.Is(err, limiter.ErrFull):
		r.observe(ForwardFull)
	default: // follow reports this if no later attempt succeeds
		return r.export(&base.UnreachableError{Member: to, Err: err})
	}
	return err
}
