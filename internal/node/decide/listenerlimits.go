package decide

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Limit is [Engine.DoAll] for a listener's own limits, whose subjects are from [Engine.Key]. If an
// owner does not answer in time, this node's share of the limit decides. It waits for other nodes
// until deadline, or for the cluster's deadline if that is sooner or deadline is zero.
//
// An error means that an ask could not be decided at all. Its results are then a denial.
func (e *Engine) Limit(ctx context.Context, p *Pass, deadline time.Time, asks []route.Ask) error {
	if usual := time.Now().Add(e.options.Router.TimeForCall(ctx)); deadline.After(usual) {
		deadline = usual
	}
	e.DoAll(ctx, deadline, asks, func(i int) {
		a := &asks[i]
		failed := &part{call: *a.Call, results: a.Results, err: a.Err, mode: policy.Local}
		e.fallBack(ctx, failed)
		if !endsHold(failed.call.Op) {
			e.observeCause(failed.cause, failed.results[0].Source)
		}
	})
	if slices.ContainsFunc(asks, func(a route.Ask) bool { return unanswered(a.Err) }) {
		p.missedLimit = true
	}
	for i := range asks {
		if a := &asks[i]; a.Err != nil && a.Results[0].Source == limiter.SourceFailClosed {
			return a.Err
		}
	}
	return nil
}
