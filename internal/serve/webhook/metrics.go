package webhook

import (
	"time"

	"github.com/murmurate/murmurate/internal/monitor/metrics"
)

// totals counts the events by how they ended, and the attempts that led to a retry.
type totals struct{ delivered, dropped, expired, failures uint64 }

// Samples returns the sender's metrics.
func (s *Sender) Samples() []metrics.Sample {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	oldest := time.Duration(0)
	for _, d := range s.pending {
		oldest = max(oldest, now.Sub(d.message.Timestamp))
	}
	events := func(result string, total uint64) metrics.Sample {
		return metrics.Sample{
			Name: "murmurate_webhook_events_total", Help: "Webhook events by result: delivered, dropped, or expired after a day of retries.",
			Counter: true, Label: "result", LabelValue: result, Value: float64(total),
		}
	}
	return []metrics.Sample{
		events("delivered", s.totals.delivered), events("dropped", s.totals.dropped), events("expired", s.totals.expired),
		{Name: "murmurate_webhook_failures_total", Help: "Webhook requests that failed and will be retried.", Counter: true, Value: float64(s.totals.failures)},
		{Name: "murmurate_webhook_pending_events", Help: "Webhook events that are not yet delivered.", Value: float64(len(s.pending))},
		{Name: "murmurate_webhook_oldest_event_age_seconds", Help: "Age of the oldest undelivered webhook event, or 0.", Value: oldest.Seconds()},
	}
}
