package durableshare

import (
	"context"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// peekLocal peeks at this node's copy of call's counters. It returns nil if there is none.
func (s *Share) peekLocal(call *limiter.Call) []limiter.Result {
	left := make([]limiter.Result, len(call.Charges))
	if _, err := s.o.Owner.Do(new(limiter.NewEstimate(call.Subject, call.Charges)), left); err != nil {
		return nil
	}
	return left
}

// peekCopies peeks at this node's copy and at the owner's or standby's. It returns for each limit the
// result with fewer units remaining, and any cooldown or pause. It returns nil if neither answers.
func (s *Share) peekCopies(ctx context.Context, call *limiter.Call) []limiter.Result {
	ctx, cancel := context.WithTimeout(ctx, timing.ReplicaWait)
	defer cancel()
	own := s.peekLocal(call)
	lowest := make([]limiter.Result, len(call.Charges))
	if s.o.Router.Do(ctx, new(limiter.NewEstimate(call.Subject, call.Charges)), lowest) != nil {
		return own
	}
	for i, other := range own {
		if other.Remaining < lowest[i].Remaining {
			other, lowest[i] = lowest[i], other
		}
		if other.Cooling {
			lowest[i].Cooling = true
			lowest[i].RetryAfter = other.RetryAfter
		}
	}
	return lowest
}
