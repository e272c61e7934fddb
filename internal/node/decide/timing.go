package decide

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Stopwatch returns the start of a check, for ObserveCheck. It reads only the monotonic
// clock, and no clock at all without a DetailObserver.
func (e *Engine) Stopwatch() time.Duration {
	if e.details == nil {
		return 0
	}
	return time.Since(e.started)
}

// ObserveCheck reports a check that has just ended with err.
func (e *Engine) ObserveCheck(ctx context.Context, began time.Duration, err error) {
	if e.details != nil && (err == nil || e.decidedDespite(ctx, err)) {
		e.details.CheckDuration(e.Stopwatch()-began, 1)
	}
}

// times reports whether the duration of r is observed.
func (e *Engine) times(r *policy.Request) bool { return e.details != nil && isCheck(r) }

// observeBatch reports checks that were decided together. Each has taken as long as all.
func (e *Engine) observeBatch(ctx context.Context, began time.Duration, rs []policy.Request, outcomes []policy.Outcome) {
	if e.details == nil {
		return
	}
	took, checks := e.Stopwatch()-began, 0
	for i := range rs {
		if err := outcomes[i].Err; isCheck(&rs[i]) && (err == nil || e.decidedDespite(ctx, err)) {
			checks++
		}
	}
	if checks > 0 {
		e.details.CheckDuration(took, checks)
	}
}

// isCheck reports whether r asks for admission. A peek with a receipt does, and pays later.
func isCheck(r *policy.Request) bool { return !r.Peek || r.Receipt }

// decidedDespite reports whether a check that ended with err has a decision. It tells the
// observer of one that was cancelled.
func (e *Engine) decidedDespite(ctx context.Context, err error) bool {
	switch {
	case errors.Is(err, policy.ErrInput):
		return false
	case cancelled(ctx):
		e.details.CheckCancelled()
		return false
	}
	return true
}
