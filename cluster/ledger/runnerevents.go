package ledger

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// HasEvents returns a channel that receives a value after each step that leaves the node with events.
func (r *Runner) HasEvents() <-chan struct{} { return r.hasEvents }

// DueEvents is [Machine.TakeDueEvents] for all partitions. It returns the events whose records prove to
// be stored within the given time.
func (r *Runner) DueEvents(ctx context.Context, within time.Duration) (events []Event) {
	var partitions []int
	r.Step(func(m *Machine, _ limiter.Instant) { partitions = m.EventPartitions() })

	due := make([][]Event, len(partitions))
	stored := make([]*Pending, len(partitions))
	for i, p := range partitions {
		stored[i], _ = r.start(func(m *Machine, now limiter.Instant) (c *Pending, _ error) { // nil after Close
			due[i], c = m.TakeDueEvents(now, p)
			return c, nil
		})
	}

	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for i, c := range stored {
		if c == nil {
			continue
		}
		select {
		case <-c.done:
		case <-ctx.Done():
		}
		// The wait is over, so this only abandons a record that is still not stored.
		if err := r.await(c, 0); err == nil {
			events = append(events, due[i]...)
		}
	}
	return events
}
