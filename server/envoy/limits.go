package envoy

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/limiter"
)

// takeLimits counts the descriptors that go through the limiter, which charges nothing for a
// denial.
func (c *call) takeLimits(ctx context.Context) error {
	deadline := c.pass.Deadline
	// One quota with room is enough, which the limiter cannot express. So quotas are taken apart
	// from the rest, and a look beforehand spares the rest if all quotas are used up.
	if c.settings.AllOrNothing && slices.ContainsFunc(c.descriptors, func(d descriptor) bool { return d.counted() && c.isQuota(&d) }) {
		halfway := deadline
		if !deadline.IsZero() {
			halfway = deadline.Add(-time.Until(deadline) / 2)
		}
		if err := c.askLimiter(ctx, halfway, limiter.Peek); err != nil || c.overLimit() {
			return err
		}
	}
	return c.askLimiter(ctx, deadline, limiter.Take)
}

func (c *call) askLimiter(ctx context.Context, deadline time.Time, op limiter.Op) error {
	var asks []route.Ask
	var asked []*descriptor
	for i := range c.descriptors {
		if d := &c.descriptors[i]; d.treatment == byLimiter {
			asked = append(asked, d)
			asks = append(asks, route.Ask{
				Call:    &limiter.Call{Op: op, Subject: d.key, Charges: []limiter.Charge{d.charge()}},
				Results: make([]limiter.Result, 1),
				// Such an ask is taken by itself, unless the others deny.
				Shadow: !c.settings.AllOrNothing || d.rule.Shadow || d.refund || c.isQuota(d),
			})
		}
	}
	err := c.engine.Limit(ctx, &c.pass, deadline, asks)
	for i, d := range asked {
		r := &asks[i].Results[0]
		if r.Source == limiter.SourceFailClosed {
			d.setResult(false, 0, d.window.rest(c.engine.Now()), limiter.SourceFailOpen)
			continue
		}
		reset := r.ResetAfter
		switch {
		case r.RetryAfter == limiter.Never && asks[i].Call.Charges[0].Limit.Algorithm != limiter.FixedWindow:
			reset = d.window.length() // the protocol cannot say never
		case !r.Allowed && r.RetryAfter > 0 && !r.Contended:
			reset = r.RetryAfter
		case asks[i].Call.Charges[0].Limit.Algorithm == limiter.FixedWindow:
			reset = d.window.rest(c.engine.Now()) // also for an unused counter
		}
		d.setResult(!r.Allowed, r.Remaining, reset, r.Source)
	}
	return err
}

// charge returns what d asks of the limiter. That takes nothing back without a receipt, so a
// refund only reads.
func (d *descriptor) charge() limiter.Charge {
	limit := d.rule.Limit
	if limit == nil || limit.Algorithm == limiter.FixedWindow {
		limit = d.window.limit(d.amount)
	}
	charge := limiter.Charge{Limit: limit, Tag: limit.Tag(), Origin: limiter.OriginEnvoy, Group: d.group}
	if !d.refund {
		charge.Cost = min(d.cost, limiter.MaxCount)
	}
	return charge
}
