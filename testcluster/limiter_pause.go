package testcluster

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Pause is a call of [Limiter.Pause].
type Pause struct {
	Request policy.Request
	// For is the length of the pause, at most limiter.MaxPause.
	For time.Duration
}

// Pause records the call and returns a denial for the length of the pause. It neither consumes nor
// changes an answer.
func (l *Limiter) Pause(_ context.Context, r policy.Request, length time.Duration) (policy.Decision, error) {
	if err := decide.CheckPause(length); err != nil {
		return policy.Decision{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	plan, err := l.lookUp(r)
	if err != nil {
		return policy.Decision{}, err
	}
	paused := Answer{RetryAfter: min(length, limiter.MaxPause)}
	l.pauses = append(l.pauses, Pause{r, paused.RetryAfter})
	return paused.decision(plan, 0), nil
}

// Pauses returns the pauses so far, in order.
func (l *Limiter) Pauses() []Pause {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.pauses)
}
