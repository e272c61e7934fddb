package route

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/hotkey"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// Local decides the calls whose counters are on this node. It never forwards one.
type Local interface {
	// Has reports whether this node has the counters of subject. Every check calls
	// it, so it must be cheap.
	Has(subject limiter.Subject) bool
	// Do decides call without waiting. A redirect ([cluster.IsElsewhere]) means that nothing was
	// charged; a redirect to this node means that no known node may decide. If kept is not
	// nil, results are valid only after kept has returned nil.
	Do(call *limiter.Call, results []limiter.Result) (kept cluster.Kept, err error)
	// Prefetch hints that a call for this counter follows.
	Prefetch(subject limiter.Subject, tag uint64)
}

// Locator finds the member that holds a subject's counters.
type Locator interface {
	// Decider returns the member to ask for call, which may be this node. An empty
	// ID means that there is none.
	Decider(v *cluster.View, call *limiter.Call) string
	// Standby returns the member that has a replica of the counters, or an empty ID.
	Standby(subject limiter.Subject) string
	// AwaitHandoff is called when another member has redirected a call to this
	// node. It waits a moment for the counters, but not beyond the deadline.
	AwaitHandoff(ctx context.Context, deadline time.Time, subject limiter.Subject)
}

// Options configures a Router.
type Options struct {
	// View returns the current View. Required.
	View func() *cluster.View
	// Local decides the calls for this node's own partitions. Required.
	Local Local
	// Locator finds the counters of the other calls. Required.
	Locator Locator
	// Share decides a call whose counters are on a reachable member that may not decide it. If
	// Share is nil, such a call fails.
	Share Share
	// Void receives the Refund that takes back a durable check whose outcome is unknown, or whose
	// request was denied. It must not block. It is required if calls have stamps.
	Void func(*limiter.Call)
	// NewIntent is intent.New. Without it, a crash can separate the durable calls of a transaction.
	NewIntent func(calls []*limiter.Call, deadline int64) limiter.Intent
	// Clock is the clock that Local uses. Required.
	Clock *cluster.Clock
	// Hot is the hot-key cache, shared with Local. It may be nil.
	Hot *hotkey.Cache
	// Deadline bounds a call that leaves the node or waits for a disk. The default is
	// timing.Deadline, or up to timing.BusyDeadline while nodes are busy. Only the default has overtime.
	Deadline time.Duration
	// Meter, if not nil, says how busy the node is.
	Meter Meter
	// Observe, if not nil, is called with the outcome of every forward. Calls can be
	// concurrent.
	Observe func(cluster.Forwarded)
}

// Router sends each call to the owner of its subject. It is safe for concurrent use.
//
// The fields that come from [Options] never change, and the others synchronize themselves. The state of
// a call in progress is in a retrier, a batch or a transaction, each of which lists its invariants.
type Router struct {
	view      func() *cluster.View
	local     Local
	locator   Locator
	share     Share
	void      func(*limiter.Call)
	newIntent func([]*limiter.Call, int64) limiter.Intent
	tickets   ticketPool
	undecided undecided
	forecast  *forecast
	clock     *cluster.Clock
	hot       *hotkey.Cache // nil if the cache is disabled
	deadline  time.Duration
	meter     Meter
	observe   func(cluster.Forwarded)
	// fixedDeadline says that the user has set the deadline, so nothing extends it.
	fixedDeadline bool
	// hedgeUntil is the time (Instant.Mono) until which forwarded calls are hedged.
	hedgeUntil atomic.Int64
	// outageUntil is the time (Instant.Mono) until which programs do not wait for a failover.
	outageUntil atomic.Int64
}

// New returns a Router.
func New(o Options) *Router {
	if o.Observe == nil {
		o.Observe = func(cluster.Forwarded) {}
	}
	if o.Meter == nil {
		o.Meter = new(overload.Meter)
	}
	if o.Void == nil {
		o.Void = func(*limiter.Call) {}
	}

	return &Router{
		view:      o.View,
		local:     o.Local,
		locator:   o.Locator,
		share:     o.Share,
		void:      o.Void,
		newIntent: o.NewIntent,
		clock:     o.Clock,
		hot:       o.Hot,
		deadline:  cmp.Or(o.Deadline, timing.Deadline),
		meter:     o.Meter,
		observe:   o.Observe,
		forecast:  new(forecast),

		fixedDeadline: o.Deadline != 0,
	}
}

// Do routes call to its owner and fills results, which has one element for each charge. It
// returns by the router's deadline, or by the end of the overtime if the owner is only slow, and in any
// case by the deadline of ctx.
//
// It returns limiter.ErrFull if the owner has no room, in which case nothing was charged.
// Other failures are a [cluster.UnreachableError]. If a late reply shows that a failed call was
// charged, the charge is refunded.
//
// A call with a stamp is applied at most once. If it fails but may have been applied, the error also
// matches cluster.ErrMaybeApplied, and a check is voided.
func (r *Router) Do(ctx context.Context, call *limiter.Call, results []limiter.Result) error {
	return r.DoBy(ctx, time.Time{}, call, results)
}

// DoBy is like Do, but a nonzero deadline replaces the router's. The router's deadline is
// computed only if the call has to wait, which saves reading the clock.
func (r *Router) DoBy(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	if call.Stamp != nil && r.IssueTicket(call) {
		// The call now has a ticket, so the inner DoBy skips this branch. Returning the ticket with
		// defer instead would slow ordinary checks.
		err := r.DoBy(ctx, deadline, call, results)
		r.ReturnTicket(call)
		return err
	}

	// If other nodes are short of tokens for a key, this node's calls go through the hot-key cache
	// as theirs do. Otherwise they would take every token while the others back off.
	own := r.local.Has(call.Subject)
	if own && !r.contested(call.Subject) {
		if call.Stamp != nil {
			storeBy := r.storeBy(ctx, r.localDeadline(ctx, deadline), call)
			if tooLateToStore(call, storeBy) {
				return r.unreachable(r.view().Self, errTooLate)
			}
		}
		kept, err := r.local.Do(call, results)
		if err == nil && kept == nil {
			return nil
		}

		var storeBy time.Time
		if kept != nil {
			deadline = r.localDeadline(ctx, deadline)
			storeBy = r.storeBy(ctx, deadline, call)
		}
		err = r.awaitKept(storeBy, kept, err)
		if hasTicket(call) && leavesDoubt(err) {
			// The write may or may not be stored. The retrier repeats it under its ticket, or voids it.
			job := limiter.Job{Call: call, Results: results, Err: err}
			acceptsShare := !call.Unpooled
			return r.retry(ctx, deadline, r.clock.Now(), r.view().Self, &job, acceptsShare)
		}
		if !cluster.IsElsewhere(err) {
			return err
		}
		// The counters have moved since Has, or this node may not decide them. Nothing was charged.
	}

	v := r.view()
	now := r.clock.Now()
	to := v.Self // this node has the counters, or has just handed them off and will redirect
	if !own {
		to = r.locator.Decider(v, call)
	}

	q := newQuestion(v, now.Mono, call, results)
	q.Own = own
	if r.answerFromCache(&q, own || v.Reaches(to)) {
		return nil
	}

	deadline = r.callDeadline(ctx, deadline, now.Mono)
	err := r.route(ctx, deadline, now, to, call, results)
	r.learn(&q, r.clock.Now().Mono, err)

	pausedInShare := err == nil && call.Op == limiter.Pause && results[0].Source == limiter.SourceShare
	if pausedInShare && r.sharable(call) {
		// The pause may be in another node's pool, but calls with a receipt use this node's share.
		return r.share.DoFrom(call, results, nil)
	}
	return err
}

var errTooLate = fmt.Errorf("%w: the deadline has passed", cluster.ErrNotKept)

// tooLateToStore reports whether a durable call is a check whose time is up. It would only be written
// and rolled back. The transport drops forwarded calls in the same way.
func tooLateToStore(call *limiter.Call, deadline time.Time) bool {
	return call.Op.Properties().Asks && time.Until(deadline) <= 0 // time.Now would read the wall clock too
}

// decideLocally decides call on this node and waits until the decision is stored.
func (r *Router) decideLocally(deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	kept, err := r.local.Do(call, results)
	return r.awaitKept(deadline, kept, err)
}

// awaitKept takes the results of Local.Do and waits until the decision is on the disk or
// standby, if it has to be. It reports a failure to store it as an *UnreachableError.
func (r *Router) awaitKept(deadline time.Time, kept cluster.Kept, err error) error {
	if err == nil && kept != nil {
		err = kept(time.Until(deadline))
	}
	if errors.Is(err, cluster.ErrNotKept) {
		return r.unreachable(r.view().Self, err)
	}
	return err
}

// route sends call to the member to, and retries if that attempt fails.
func (r *Router) route(ctx context.Context, deadline time.Time, now limiter.Instant, to string, call *limiter.Call, results []limiter.Result) error {
	acceptsShare := !call.Unpooled
	if r.avoidPool(call, now.Mono) {
		defer func() { call.Unpooled = false }()
	}
	if r.hedging(now.Mono) {
		stopHedge := r.hedge(ctx, deadline, call)
		defer stopHedge()
	}
	if err := r.tryMember(ctx, deadline, to, call, results); err != nil {
		return r.retry(ctx, deadline, now, to, &limiter.Job{Call: call, Results: results, Err: err}, acceptsShare)
	}
	return nil
}

// tryMember makes one attempt to decide call at the member to, which may be this node. It
// fails with cluster.ErrNoOwner if to is empty.
func (r *Router) tryMember(ctx context.Context, deadline time.Time, to string, call *limiter.Call, results []limiter.Result) error {
	v := r.view()
	switch {
	case to == "":
		return r.unreachable("", cluster.ErrNoOwner)
	case to == v.Self:
		return r.decideLocally(deadline, call, results)
	case !v.Reaches(to) && !v.Awaits(to):
		return r.unreachable(to, cluster.ErrNoSession)
	}
	err := v.Sessions[to].Do(ctx, deadline, call, results)
	if err == nil {
		r.learnFromPool(call, results)
	}
	return r.observeForward(to, err)
}

// unreachable returns the error that callers see if member has not decided a call because of cause.
func (r *Router) unreachable(member string, cause error) error {
	return &cluster.UnreachableError{Member: member, Err: cause}
}

// sendOnce sends call to a member without retrying, and ignores the outcome.
func sendOnce(peer cluster.Peer, call *limiter.Call, results []limiter.Result) {
	_ = peer.Do(context.Background(), time.Now().Add(timing.Deadline), call, results)
}

// observeForward records the outcome of an attempt at a member, and converts the session's
// error to the router's.
func (r *Router) observeForward(to string, err error) error {
	switch {
	case err == nil:
		r.observe(cluster.ForwardOK)
	case cluster.IsElsewhere(err):
		r.observe(cluster.ForwardRedirected)
	case errors.Is(err, limiter.ErrFull):
		r.observe(cluster.ForwardFull)
	default: // retry reports this if no later attempt succeeds
		return r.unreachable(to, err)
	}
	return err
}
