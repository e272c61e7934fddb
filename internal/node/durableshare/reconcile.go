package durableshare

import (
	"context"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/node/durableshare/offline"
	"github.com/murmurate/murmurate/limiter"
)

// Wake implements [share.Source].
func (s *Share) Wake() <-chan struct{} { return s.wake }

// Pass implements [share.Source].
func (s *Share) Pass(ctx context.Context, to share.Sender) {
	for progress := true; progress && ctx.Err() == nil; {
		batch, w := s.nextBatch()
		if len(batch.Jobs) == 0 && w != nil && w.wait(ctx, share.DeliveryInterval) == nil {
			batch, _ = s.nextBatch() // the checks whose numbers have just been stored
		}
		if len(batch.Jobs) == 0 {
			break
		}
		share.Send(ctx, to, batch.Jobs)
		s.step(func(m *offline.Machine, now limiter.Instant) { progress = m.Answered(now, batch) > 0 })
		if progress {
			s.logDroppedVoids()
		}
	}
	if s.Pending() > 0 {
		cluster.Signal(s.wake)
	}
}

// nextBatch returns the calls to send, and the write that the following ones wait for, if any.
func (s *Share) nextBatch() (*offline.Batch, *write) {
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

// ownerOf implements offline.Options.Owner.
func (s *Share) ownerOf(call *limiter.Call) string { return s.o.Owner.Decider(s.o.View(), call) }
