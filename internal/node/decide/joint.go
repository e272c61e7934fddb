package decide

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/route"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// every decides a request that several policies apply to, or none: it is
// charged by all of them, or by none. The error is the first that an owner
// did not decide for.
func (e *Engine) every(ctx context.Context, what asking, r *policy.Request, applied []policy.Applied) (policy.Decision, error) {
	return e.DecideJoint(ctx, r, applied, e.prepareJoint(what, r, applied))
}

// Joint is one decision of several policies in the making.
type Joint struct {
	what      asking
	decisions []policy.Decision // in the order of the policies
	Counted   []int             // policies that there are asks about
	Asks      []route.Ask
	parts     []*scratch      // of the asks
	began     limiter.Instant // set for an acquisition with an ID
}

// partOf returns the call of the i-th policy, or nil if that policy counts nothing.
func (j *Joint) partOf(i int) *scratch {
	if k, counted := slices.BinarySearch(j.Counted, i); counted {
		return j.parts[k]
	}
	return nil
}

// prepareJoint decides what is not counted, and prepares the calls for the rest.
func (e *Engine) prepareJoint(what asking, r *policy.Request, applied []policy.Applied) *Joint {
	j := &Joint{decisions: make([]policy.Decision, len(applied))}
	for i := range applied {
		var uncounted bool
		if j.decisions[i], uncounted = applied[i].Uncounted(); !uncounted {
			j.Counted = append(j.Counted, i)
		} else if !j.decisions[i].Allowed && (what.op == limiter.Take || what.op == limiter.Acquire) {
			what.op = limiter.Peek // somebody is blocked, so nobody is charged
		}
		applied[i].AdjustWaits(&j.decisions[i], time.Now)
	}
	j.what = what
	for _, i := range j.Counted {
		part := &scratch{fingerprint: e.subject(&applied[i], what.named)}
		part.prepare(what, r, e.storedSubject(r, &applied[i], part.fingerprint), &applied[i])
		j.parts = append(j.parts, part)
		j.Asks = append(j.Asks, route.Ask{Call: &part.call, Results: part.results, Shadow: applied[i].Plan.Policy().Shadow})
	}
	return j
}

// DecideJoint has the calls decided.
func (e *Engine) DecideJoint(ctx context.Context, r *policy.Request, applied []policy.Applied, j *Joint) (policy.Decision, error) {
	asks, parts := j.Asks, j.parts
	modes := make([]policy.Unreachable, len(j.Counted)) // the closure must not hold r, which would then be allocated for every check
	for k, i := range j.Counted {
		modes[k] = mode(&applied[i], r)
	}
	bounded := ctx
	if !j.what.deadline.IsZero() {
		var cancel context.CancelFunc
		bounded, cancel = context.WithDeadline(ctx, j.what.deadline)
		defer cancel()
	}
	e.DoAll(bounded, asks, func(k int) { e.undecided(ctx, modes[k], asks[k].Err, parts[k]) })
	e.noteTimely(parts...)

	var err error
	for k, i := range j.Counted {
		d := applied[i].Plan.Decide(applied[i].Cost, parts[k].results)
		applied[i].AdjustWaits(&d, time.Now)
		showCost(&d, applied[i].LimitCosts())
		d.OnUnreachable = inForce(modes[k], parts[k])
		j.decisions[i] = d
		if err == nil {
			err = asks[k].Err
		}
	}
	d := e.together(r, applied, j)
	e.finish(j.what, &d, parts...)
	if e.recorders != nil {
		e.recordJoint(r, applied, j, &d)
	}
	if r.ID != "" {
		err = checkReuse(&d, err)
	}
	return d, err
}

// DoAll is route.Router.DoAll, except that every ask fails with ErrClosed once the node has closed.
func (e *Engine) DoAll(ctx context.Context, asks []route.Ask, instead func(i int)) {
	if !e.hasEnded() {
		e.options.Router.DoAll(ctx, asks, instead)
		return
	}
	for i := range asks {
		asks[i].Err = ErrClosed
		instead(i)
	}
}

// together is the one decision of several, and tells of each. What is exempt
// or unlimited says nothing beside what was counted. A policy that admits what
// another denies has charged nothing, and has not decided.
func (e *Engine) together(r *policy.Request, applied []policy.Applied, j *Joint) policy.Decision {
	decisions := j.decisions
	if len(decisions) == 0 {
		return policy.Decision{Result: limiter.Result{Allowed: true, Source: limiter.SourceNone}, Cost: max(r.Cost, 1)}
	}
	denied := slices.ContainsFunc(decisions, func(d policy.Decision) bool { return !d.Allowed })
	for i := range decisions {
		if d := &decisions[i]; (!r.Peek || r.Receipt) && (!denied || !d.Allowed || d.Denied()) {
			e.observe(r, &applied[i], d, j.partOf(i))
		}
	}
	limited := slices.DeleteFunc(slices.Clone(decisions), func(d policy.Decision) bool { return len(d.Limits) == 0 })
	if len(limited) == 0 {
		return decisions[0]
	}
	return policy.Combine(limited[0], limited[1:]...)
}

// PrepareAcquire prepares the calls that take slots for r in the applied policies. With
// slotsOnly, the other limits are not charged yet. waiting is as for CheckWaiting. The
// error is a policy.ErrInput.
func (e *Engine) PrepareAcquire(ctx context.Context, r *policy.Request, applied []policy.Applied, waiting, slotsOnly bool) (*Joint, error) {
	deadline := e.useFormerKeys(ctx, applied)
	draft, err := e.draft(r, applied)
	if err != nil {
		return nil, err
	}
	what := asking{op: limiter.Acquire, patient: waiting, free: slotsOnly, draft: draft, deadline: deadline}
	if r.ID == "" {
		return e.prepareJoint(what, r, applied), nil
	}
	e.identify(&what, r, applied)
	j := e.prepareJoint(what, r, applied)
	j.began = e.options.Clock.Now()
	return j, nil
}
