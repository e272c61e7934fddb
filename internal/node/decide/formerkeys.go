package decide

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// formerKeys keeps a quota across an upgrade or an edit that changed how its key is normalized. A request
// is counted under its former key (policy.Applied.FormerKey) for as long as a quota is in use
// there, and under its current key from the next period on. The zero value is empty.
type formerKeys struct {
	applied []*policy.Applied
	peeks   []limiter.Job // one for each of applied
}

// add queues a peek for each applied policy that has a durable limit, and whose key an earlier
// release spelled differently.
func (f *formerKeys) add(e *Engine, applied []policy.Applied) {
	for i := range applied {
		if a := &applied[i]; a.FormerKey != "" && a.Plan.Durable() && !a.Blocked && !a.Unlimited {
			former := *a
			former.Key = a.FormerKey
			p := newPart(limiter.Peek, a, e.counterSubject(new(policy.Request), &former, false))
			f.applied = append(f.applied, a)
			f.peeks = append(f.peeks, limiter.Job{Call: &p.call, Results: p.results})
		}
	}
}

// use runs the queued peeks, and switches each policy to its former key if a quota is in use
// there. The peeks and the checks share one deadline, which use returns. It is zero if there was
// no peek.
//
// If the owner of the former key does not answer, the policy keeps its current key. Charging the
// former key without knowing that it is in use could open a second quota for the client.
func (f *formerKeys) use(ctx context.Context, e *Engine) (deadline time.Time) {
	if len(f.peeks) == 0 || e.closed() {
		return time.Time{}
	}
	deadline = time.Now().Add(e.options.Router.TimeForCall(ctx))
	e.options.Router.DoEachBy(ctx, deadline, f.peeks)
	for i, peek := range f.peeks {
		if peek.Err != nil {
			continue
		}
		for k, c := range peek.Call.Charges {
			hasUsage := peek.Results[k].ResetAfter > 0
			if c.Limit.Durable && hasUsage {
				f.applied[i].Key = f.applied[i].FormerKey
			}
		}
	}
	return deadline
}

// useFormerKeys switches each of applied to the key that an earlier release built, if a quota is
// still in use there. It returns the deadline of [formerKeys.use].
func (e *Engine) useFormerKeys(ctx context.Context, applied []policy.Applied) (deadline time.Time) {
	var f formerKeys
	f.add(e, applied)
	return f.use(ctx, e)
}

// resolveFormerKey is useFormerKeys for one policy. It reports whether the key is certain, which it is not
// if the owner of the former key has not answered.
func (e *Engine) resolveFormerKey(ctx context.Context, a *policy.Applied) (certain bool) {
	applied := []policy.Applied{*a}
	var f formerKeys
	f.add(e, applied)
	f.use(ctx, e)
	*a = applied[0]

	isPartial := func(r limiter.Result) bool { return !r.Source.Whole() }
	hasFailed := func(peek limiter.Job) bool { return peek.Err != nil || slices.ContainsFunc(peek.Results, isPartial) }
	return !slices.ContainsFunc(f.peeks, hasFailed)
}
