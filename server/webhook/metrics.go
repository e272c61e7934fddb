package webhook

import (
	"time"

	"github.com/murmurate/murmurate/observe"
)

// totals counts the events by how they ended, and the attempts that led to a retry.
type totals struct{ delivered, dropped, expired, failures uint64 }

// Samples returns the metrics of all webhooks together.
func (r *Router) Samples() []observe.Sample { return samplesOf(r.routes.Load().senders()...) }

func samplesOf(senders ...*Sender) []observe.Sample {
	var sum totals
	var pending int
	var oldest time.Duration
	now := time.Now()
	for _, s := range senders {
		s.mu.Lock()
		sum.delivered += s.totals.delivered
		sum.dropped += s.totals.dropped
		sum.expired += s.totals.expired
		sum.failures += s.totals.failures
		pending += len(s.pending)
		for _, d := range s.pending {
			oldest = max(oldest, now.Sub(d.message.Timestamp))
		}
		s.mu.Unlock()
	}

	events := func(result string, total uint64) observe.Sample {
		return observe.Sample{
			Name: "murmurate_webhook_events_total", Help: "Webhook events by result: delivered, dropped, or expired after a day of retries.",
			Counter: true, Label: "result", LabelValue: result, Value: float64(total),
		}
	}
	return []observe.Sample{
		events("delivered", sum.delivered), events("dropped", sum.dropped), events("expired", sum.expired),
		{Name: "murmurate_webhook_failures_total", Help: "Webhook requests that failed and will be retried.", Counter: true, Value: float64(sum.failures)},
		{Name: "murmurate_webhook_pending_events", Help: "Webhook events that are not yet delivered.", Value: float64(pending)},
		{Name: "murmurate_webhook_oldest_event_age_seconds", Help: "Age of the oldest undelivered webhook event, or 0.", Value: oldest.Seconds()},
	}
}
