package decide

import (
	"context"
	"sync"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// scratch is the memory of one check in flight.
type scratch struct {
	what    asking
	applied []policy.Applied
	call    limiter.Call
	results []limiter.Result
	// fingerprint is the subject that operators see. That of call may be derived from it.
	fingerprint limiter.Subject
	// cancelled is set if the call was denied because its caller had gone away.
	cancelled bool
	sampler   sampler
	unsampled bool // the sampler has passed over this check
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// Check implements murmurate.Node.Check. It may replace a fingerprint in r with its key.
func (e *Engine) Check(ctx context.Context, r *policy.Request) (policy.Decision, error) {
	op := opOf(r)
	return e.do(ctx, asking{op: op, named: byFingerprint(op, r), timed: e.times(r)}, r)
}

// CheckWaiting is Check for a caller that waits and retries: a denial neither starts nor
// extends a cool-down.
func (e *Engine) CheckWaiting(ctx context.Context, r *policy.Request) (policy.Decision, error) {
	op := opOf(r)
	return e.do(ctx, asking{op: op, named: byFingerprint(op, r), patient: true, timed: e.times(r)}, r)
}

// Preview answers as CheckWaiting would, and charges nothing. A failure shows in the
// decision's source.
func (e *Engine) Preview(ctx context.Context, r policy.Request) policy.Decision {
	if r.Peek && r.Receipt { // nothing is charged yet, so there need be no more than one unit
		r.Cost, r.Costs = 1, nil
	}
	named := r.Peek && byFingerprint(limiter.Peek, &r) // that of somebody who takes is no fingerprint
	r.Peek, r.Receipt = true, false
	d, _ := e.do(ctx, asking{op: limiter.Peek, named: named}, &r)
	return d
}

// asking is what somebody asks of the counters that a request is about.
type asking struct {
	op limiter.Op
	// named: the request's key may be the fingerprint that somebody saw.
	named bool
	// patient: it is who waits for their turn, as limiter.Call says.
	patient bool
	// free: slots are occupied, and of other limits nothing is charged yet.
	free bool
	// timed: the observer is told how long it took.
	timed bool
	// draft is the receipt that the request asks for. Nil: none.
	draft *draft
	// deadline is set if the request has spent some of its time already. Zero: the router's.
	deadline time.Time
	// id is derived from the request's ID. Zero: it has none.
	id limiter.CallID
}

// charges reports whether what is admitted is charged at once.
func (a *asking) charges() bool { return a.op != limiter.Peek && !a.free }

func opOf(r *policy.Request) limiter.Op {
	if r.Peek {
		return limiter.Peek
	}
	return limiter.Take
}

// do decides r.
func (e *Engine) do(ctx context.Context, what asking, r *policy.Request) (d policy.Decision, err error) {
	s := scratches.Get().(*scratch)
	defer s.release()
	var began time.Duration
	var weight int
	if what.timed {
		if weight = s.sampler.next(e); weight > 0 {
			began = e.Stopwatch()
		}
		s.unsampled = weight == 0
	}
	if err := e.resolve(what, r, s); err != nil {
		return d, err
	}
	if r.Attributes != nil {
		s.what.deadline = e.useFormerKeys(ctx, s.applied)
	}
	if s.what.draft, err = e.draft(r, s.applied); err != nil {
		return d, err
	}
	if r.ID != "" {
		e.identify(&s.what, r, s.applied)
	}
	if len(s.applied) != 1 {
		d, err = e.every(ctx, s.what, r, s.applied)
	} else if e.begin(r, s, &d) {
		if err = e.ask(ctx, s); err != nil {
			e.undecided(ctx, mode(&s.applied[0], r), err, s)
		}
		if e.conclude(r, s, &d); r.ID != "" {
			err = checkReuse(&d, err)
		}
	}
	if what.timed && (err == nil || e.decidedDespite(ctx, err)) && weight > 0 {
		s.sampler.timed(began)
		e.details.CheckDuration(e.Stopwatch()-began, weight)
	}
	return d, err
}

// resolve finds the policies that apply to r. The error is a policy.ErrInput.
func (e *Engine) resolve(what asking, r *policy.Request, s *scratch) (err error) {
	if what.named {
		if err := e.spell(r); err != nil {
			return err
		}
	}
	s.what = what
	s.applied, err = e.policies().Apply(s.applied[:0], r, e.options.Overrides.MatchOptions(what.named))
	if err != nil {
		e.noteRefusal(r, err)
	}
	return err
}

// begin prepares the call for a request that one policy applies to, and reports whether
// there is one. Otherwise nothing is counted, and d is the decision.
func (e *Engine) begin(r *policy.Request, s *scratch, d *policy.Decision) bool {
	a := &s.applied[0]
	if (a.Blocked || a.Exempt || a.Unlimited) && s.what.op != limiter.Reset {
		*d, _ = a.Uncounted()
		a.AdjustWaits(d, time.Now)
		e.finish(s.what, d)
		e.announce(r, s, d)
		if e.recorders != nil {
			e.record(r, s, d, false)
		}
		return false
	}
	s.fingerprint = e.subject(a, s.what.named)
	s.prepare(s.what, r, e.storedSubject(r, a, s.fingerprint), a)
	return true
}

// conclude makes d of the results of that call.
func (e *Engine) conclude(r *policy.Request, s *scratch, d *policy.Decision) {
	a := &s.applied[0]
	a.Plan.DecideInto(d, a.Cost, s.results)
	a.AdjustWaits(d, time.Now)
	showCost(d, a.LimitCosts())
	d.OnUnreachable = inForce(mode(a, r), s)
	e.noteTimely(s)
	e.finish(s.what, d, s)
	e.announce(r, s, d)
	if e.recorders != nil {
		e.record(r, s, d, true)
	}
}

// announce tells of d, unless it is a look or a reset, which decide about nobody.
func (e *Engine) announce(r *policy.Request, s *scratch, d *policy.Decision) {
	if s.what.op == limiter.Take || s.what.draft != nil {
		e.observe(r, &s.applied[0], d, s)
	}
}

// release gives s back, without the keys that it held.
func (s *scratch) release() {
	clear(s.applied)
	s.unsampled, s.what.deadline = false, time.Time{}
	scratches.Put(s)
}

// prepare makes s the call that a, which applies to r, stands for.
func (s *scratch) prepare(what asking, r *policy.Request, subject limiter.Subject, a *policy.Applied) {
	s.call.Op, s.call.Patient, s.call.Receipt = what.op, what.patient, limiter.ReceiptID{}
	if what.draft != nil && (what.charges() || what.id != limiter.CallID{}) {
		s.call.Receipt = what.draft.ID
	}
	s.call.Subject, s.call.Conserve, s.call.ID, s.cancelled = subject, conserves(a, r), what.id, false
	s.call.Charges = a.Charges(s.call.Charges[:0])
	for i := range s.call.Charges {
		if c := &s.call.Charges[i]; what.free && c.Limit.Algorithm != limiter.Concurrency {
			c.Cost = 0
		}
	}
	s.results = append(s.results[:0], make([]limiter.Result, len(s.call.Charges))...)
}

// mode returns the failure mode of r. Only Share spends a share of a durable limit, and
// not of a conserved one.
func mode(a *policy.Applied, r *policy.Request) policy.Unreachable {
	m := a.Plan.OnUnreachable()
	if r.OnUnreachable != nil {
		m = *r.OnUnreachable
	}
	if m == policy.Share && conserves(a, r) {
		m = policy.Local
	}
	if m == policy.Local && a.Plan.Durable() {
		return policy.Deny
	}
	return m
}

// conserves reports whether all sides of a cut together must keep the limits of a.
func conserves(a *policy.Applied, r *policy.Request) bool {
	if r.OnCut != nil {
		return *r.OnCut == policy.Conserve
	}
	return a.Plan.Policy().OnCut == policy.Conserve
}

// ask has the call of s decided by its owner.
func (e *Engine) ask(ctx context.Context, s *scratch) error {
	if e.hasEnded() {
		return ErrClosed
	}
	if s.what.deadline.IsZero() {
		return e.options.Router.Do(ctx, &s.call, s.results)
	}
	jobs := []limiter.Job{{Call: &s.call, Results: s.results}}
	e.options.Router.DoEachBy(ctx, s.what.deadline, jobs)
	return jobs[0].Err
}
