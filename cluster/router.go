package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// maxAsked is how many members are asked for one call, one after the other, if
// they have not got its counters.
const maxAsked = 8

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
	// Deadline bounds a call that leaves the node. Required.
	Deadline time.Duration
	// Observe hears of every forward, of several at once. Nil: nobody does.
	Observe func(Forwarded)
}

// Router has each call decided by the owner of its subject.
type Router struct {
	view     func() *View
	owner    *Owner
	deadline time.Duration
	observe  func(Forwarded)
}

// NewRouter returns a Router.
func NewRouter(o RouterOptions) *Router {
	if o.Observe == nil {
		o.Observe = func(Forwarded) {}
	}
	return &Router{view: o.View, owner: o.Owner, deadline: o.Deadline, observe: o.Observe}
}

// Do has call decided and fills results, which has one element for each
// charge. It returns within the deadline.
//
// limiter.ErrFull: the owner has no room, nothing was charged. Otherwise an
// *UnreachableError; the call may have been charged if it was sent.
func (r *Router) Do(ctx context.Context, call *limiter.Call, results []limiter.Result) error {
	return r.doBy(ctx, time.Time{}, call, results)
}

// doBy is Do with a deadline. Without one it has the router's, which costs no
// look at the clock unless there is something to wait for.
func (r *Router) doBy(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	own := r.owner.has(call.Subject)
	if own && !r.owner.contested(call.Subject) {
		if err := r.own(deadline, call, results); !isElsewhere(err) {
			return err
		}
	}
	v, clock := r.view(), r.owner.clock
	to := v.Self // which has the counters, or has just handed them over and knows to whom
	if !own {
		to = r.decider(v, call.Subject)
	}
	q := v.question(clock.Now().Mono, call, results)
	if q.Own = own; r.recall(&q, own || v.reaches(to)) {
		return nil
	}
	if deadline.IsZero() {
		deadline = clock.timeAt(q.At).Add(r.deadline)
	}
	err := r.seek(ctx, deadline, to, call, results)
	r.learn(&q, clock.Now().Mono, err)
	return err
}

// decider is the id of the member that decides for subject, as far as this node
// knows: its owner, or who acts for that one.
func (r *Router) decider(v *View, subject limiter.Subject) string {
	owner := v.OwnerID(subject)
	if c := r.owner.custody; c != nil {
		return c.guard.actorFor(owner, ring.Partition(subject.Point()))
	}
	return owner
}

// own decides call here.
func (r *Router) own(deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	kept, err := r.owner.Do(call, results)
	if err == nil && kept == nil {
		return nil
	}
	return r.outlive(deadline, kept, err)
}

// outlive waits for what Owner.Do has returned.
func (r *Router) outlive(deadline time.Time, kept Kept, err error) error {
	if err == nil {
		within := r.deadline
		if !deadline.IsZero() {
			within = time.Until(deadline)
		}
		err = kept(within)
	}
	if errors.Is(err, ErrNotKept) {
		return &UnreachableError{Member: r.view().Self, Err: err}
	}
	return err
}

// seek has call decided by whoever has the counters of its subject, beginning
// with the member to. As long as nobody has decided nothing was charged, so
// asking on cannot count twice.
func (r *Router) seek(ctx context.Context, deadline time.Time, to string, call *limiter.Call, results []limiter.Result) error {
	j := limiter.Job{Call: call, Results: results, Err: r.ask(ctx, deadline, to, call, results)}
	return r.follow(ctx, deadline, to, &j)
}

// follow is seek for a job of which the member to has been asked.
func (r *Router) follow(ctx context.Context, deadline time.Time, to string, j *limiter.Job) error {
	call, err := j.Call, j.Err
	for asked := 1; ; asked++ {
		elsewhere, is := errors.AsType[*ElsewhereError](err)
		if !is {
			return err
		}
		next := elsewhere.Holder
		if next == "" {
			next = r.decider(r.view(), call.Subject)
		}
		if asked == maxAsked || !r.wait(ctx, deadline, call.Subject, to, next, asked) {
			return &UnreachableError{Member: to, Err: err}
		}
		to, err = next, r.ask(ctx, deadline, next, call, j.Results)
	}
}

// wait gives the counters of subject time to come to next, which is to be asked
// after the member to, and reports whether there is any left. The first times
// that costs nothing: they go the same way as the call, or are there already.
func (r *Router) wait(ctx context.Context, deadline time.Time, subject limiter.Subject, to, next string, asked int) bool {
	self := r.view().Self
	if next == self && to != self {
		return r.owner.custody.arrival(ctx, deadline, subject, to)
	}
	if next != to && asked < maxAsked/2 {
		return true
	}
	moment := time.NewTimer(min(time.Millisecond<<(asked-1), time.Until(deadline)))
	defer moment.Stop()
	select {
	case <-moment.C:
		return time.Now().Before(deadline)
	case <-ctx.Done():
		return false
	}
}

// ask has call decided by one member, or by nobody if its id is empty.
func (r *Router) ask(ctx context.Context, deadline time.Time, to string, call *limiter.Call, results []limiter.Result) error {
	v := r.view()
	switch {
	case to == "":
		r.observe(ForwardUnreachable)
		return &UnreachableError{Err: ErrNoOwner}
	case to == v.Self:
		return r.own(deadline, call, results)
	case !v.reaches(to):
		r.observe(ForwardUnreachable)
		return &UnreachableError{Member: to, Err: ErrNoSession}
	}
	err := v.sessions[to].Do(ctx, deadline, call, results)
	return r.forwarded(ctx, to, err)
}

// forwarded tells what became of a call to a member, and returns the router's error for
// the session's.
func (r *Router) forwarded(ctx context.Context, to string, err error) error {
	switch {
	case err == nil:
		r.observe(ForwardOK)
	case isElsewhere(err):
		r.observe(ForwardRedirected)
	case errors.Is(err, limiter.ErrFull):
		r.observe(ForwardFull)
	case ctx.Err() != nil:
		r.observe(ForwardCancelled)
		return &UnreachableError{Member: to, Err: err}
	default:
		r.observe(ForwardUnreachable)
		return &UnreachableError{Member: to, Err: err}
	}
	return err
}

func isElsewhere(err error) bool {
	_, is := errors.AsType[*ElsewhereError](err)
	return is
}
