package intent

import (
	"context"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/limiter"
)

// batchSize is the number of intents that are completed together. Most need one or two calls.
const batchSize = share.BatchSize / 2

// Source is the [share.Source] that completes the intents in a node's ledger.
type Source struct{ Ledger *ledger.Runner }

// Wake implements [share.Source].
func (s Source) Wake() <-chan struct{} { return s.Ledger.HasIntents() }

// Pass implements [share.Source].
func (s Source) Pass(ctx context.Context, to share.Sender) {
	for ctx.Err() == nil {
		completions := s.takeDue()
		finish(ctx, to, completions)
		s.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
			for _, c := range completions {
				if !c.Failed {
					m.DropIntent(now, c.due)
				}
			}
		})
		if len(completions) < batchSize {
			return
		}
	}
}

func (s Source) takeDue() (completions []*Completion) {
	var due []ledger.DueIntent
	var takenAt int64
	s.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) {
		due = m.TakeDueIntents(now, batchSize)
		takenAt = now.Wall
	})
	for _, in := range due {
		completions = append(completions, Complete(in, takenAt))
	}
	return completions
}

// finish runs completions to their end, with one batch of calls for each step.
func finish(ctx context.Context, to share.Sender, completions []*Completion) {
	for {
		var jobs []limiter.Job
		for _, c := range completions {
			jobs = append(jobs, c.Jobs...)
		}
		if len(jobs) == 0 {
			return
		}
		share.Send(ctx, to, jobs)
		for _, c := range completions {
			n := copy(c.Jobs, jobs)
			jobs = jobs[n:]
			c.Answered()
		}
	}
}
