package durableshare

import (
	"context"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/cluster/reconcile"
	"github.com/murmurate/murmurate/internal/node/durableshare/share"
	"github.com/murmurate/murmurate/limiter"
)

// Wake implements [reconcile.Source].
func (s *Share) Wake() <-chan struct{} { return s.wake }

// Pass implements [reconcile.Source].
func (s *Share) Pass(ctx context.Context, to reconcile.Sender) {
	for progress := true; progress && ctx.Err() == nil; {
		batch, w := s.nextBatch()
		if len(batch.Jobs) == 0 && w != nil && w.wait(ctx, reconcile.Interval) == nil {
			batch, _ = s.nextBatch() // the checks whose numbers have just been stored
		}
		if len(batch.Jobs) == 0 {
			break
		}
		reconcile.Send(ctx, to, batch.Jobs)
		s.step(func(m *share.Machine, now limiter.Instant) { progress = m.Answered(now, batch) > 0 })
		if progress {
			s.logDroppedVoids()
		}
	}
	if s.Pending() > 0 {
		clustertypes.Signal(s.wake)
	}
}

// nextBatch returns the calls to send, and the write that the following ones wait for, if any.
func (s *Share) nextBatch() (*share.Batch, *write) {
	s.mu.Lock()
	defer s.mu.Unlock()
	batch := s.machine.Next(s.o.Clock.Now())
	return batch, s.startWriteLocked()
}

func (s *Share) logDroppedVoids() {
	s.mu.Lock()
	dropped := s.droppedVoids
	s.droppedVoids = 0
	s.mu.Unlock()
	if dropped > 0 {
		s.o.Logger.Warn("too many checks of durable limits got no answer; some may stay charged although they failed", "checks", dropped)
	}
}

// ownerOf implements share.Options.Owner.
func (s *Share) ownerOf(call *limiter.Call) string { return s.o.Owner.Decider(s.o.View(), call) }
