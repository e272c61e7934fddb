package decide

import (
	"context"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Pause implements murmurate.Node.Pause.
func (e *Engine) Pause(ctx context.Context, r policy.Request, length time.Duration) (d policy.Decision, err error) {
	if err := CheckPause(length); err != nil {
		return d, err
	}
	// r may be the request of a check. Only what selects its counters matters.
	r.Peek = true
	r.Receipt = false
	r.ID = ""
	r.Cost = 0
	r.Costs = nil
	r.TTL = min(length, limiter.MaxPause)
	err = e.run(ctx, action{op: limiter.Pause}, &r, &d)
	return d, err
}

// CheckPause returns a policy.ErrInput if a pause cannot have the given length.
func CheckPause(length time.Duration) error {
	if length <= 0 {
		return &policy.InputError{Field: "for_ms", Detail: fmt.Sprintf("must be positive, got %v", length)}
	}
	return nil
}
