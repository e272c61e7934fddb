package envoy

import (
	"context"
	"errors"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe/tracing"
)

// report tells the metrics, the dashboard, the top keys and the span about a request. Labels come
// only from the configuration.
func (c *call) report(ctx context.Context, began time.Duration, over bool) {
	denied := over && !c.settings.ShadowMode
	outcome := decide.Allowed
	for i := range c.descriptors {
		d := &c.descriptors[i]
		if !d.counted() {
			continue
		}
		decision := decide.Decision{
			Label: c.domain.label, Limit: d.rule.Label, Group: d.group, Fingerprint: d.key, Key: c.keyText(c.request.GetDescriptors()[i]),
			Outcome: decide.Allowed, Source: d.source,
			NearLimit: d.remaining < d.amount && d.remaining <= d.amount/10,
		}
		switch {
		case denied && d.denies():
			decision.Outcome = decide.Denied
			outcome = decide.Denied
		case d.over:
			decision.Outcome = decide.ShadowDenied
			if !denied {
				outcome = decide.ShadowDenied
			}
		}
		c.decisions = append(c.decisions, decision)
	}
	if len(c.decisions) == 0 {
		c.decisions = append(c.decisions, decide.Decision{Label: c.domain.label, Outcome: decide.Allowed, Source: limiter.SourceNone})
	}
	c.publish(ctx, began, outcome)
}

// reportFailure reports a request that gets an error, or has given up in the queue.
func (c *call) reportFailure(ctx context.Context, began time.Duration) {
	if errors.Is(ctx.Err(), context.Canceled) {
		c.engine.ReportCancelled()
		return
	}
	c.decisions = append(c.decisions, decide.Decision{Label: c.domain.label, Outcome: decide.Failed, Source: limiter.SourceFailClosed})
	c.publish(ctx, began, decide.Failed)
}

func (c *call) publish(ctx context.Context, began time.Duration, outcome decide.Outcome) {
	c.engine.ReportDuration(c.engine.Stopwatch()-began, 1)
	c.engine.ReportOutcome(outcome, c.decisions...)
	tracing.RecordListener(ctx, c.decisions)
}

// keyText returns a descriptor as the top keys show it: "key=value,key=value".
func (c *call) keyText(wire *common.RateLimitDescriptor) string {
	c.text = c.text[:0]
	for i, entry := range wire.GetEntries() {
		if i > 0 {
			c.text = append(c.text, ',')
		}
		c.text = append(append(append(c.text, entry.GetKey()...), '='), entry.GetValue()...)
	}
	return validUTF8(string(c.text))
}
