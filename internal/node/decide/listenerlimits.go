package decide

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/route"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Limit is [Engine.DoAll] for a listener's own limits, whose subjects are from [Engine.Key]. If an
// owner does not answer in time, this node's share of the limit decides. It waits for other nodes
// until deadline, or for the cluster's deadline if that is sooner or deadline is zero.
//
// An error means that an ask could not be decided at all. Its results are then a denial.
func (e *Engine) Limit(ctx context.Context, deadline time.Time, asks []route.Ask) error {
	if !deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	e.DoAll(ctx, asks, func(i int) {
		a, mode, cause := &asks[i], policy.Local, asks[i].Err
		switch op := a.Call.Op; {
		case op == limiter.Confirm || op == limiter.Cancel:
			// The hold is in the share, and must end there.
		case cancelled(ctx):
			mode = policy.Deny
		default:
			e.outages.report(e.options.View().OwnerID(a.Call.Subject), cause)
		}
		e.failureMode(mode, cause, &scratch{call: *a.Call, results: a.Results})
	})
	for i := range asks {
		if a := &asks[i]; a.Err != nil && a.Results[0].Source == limiter.SourceFailClosed {
			return a.Err
		}
	}
	return nil
}

// Now returns the time by which the cluster's windows begin and end.
func (e *Engine) Now() time.Time { return time.Unix(0, e.options.Clock.Now().Wall) }
