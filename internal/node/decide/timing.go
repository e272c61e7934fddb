package decide

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Stopwatch returns the time since the engine started, for timing checks. It reads only the
// monotonic clock, and returns 0 without a DetailObserver.
func (e *Engine) Stopwatch() time.Duration {
	if e.details == nil {
		return 0
	}
	return time.Since(e.started)
}

// observeBatch reports the duration of a batch as that of each of its checks.
func (e *Engine) observeBatch(ctx context.Context, began time.Duration, rs []policy.Request, outcomes []policy.Outcome) {
	if e.details == nil {
		return
	}
	took := e.Stopwatch() - began
	checks := 0
	for i := range rs {
		if !isCheck(&rs[i]) {
			continue
		}
		err := outcomes[i].Err
		decided := err == nil || e.observeFailure(ctx, err)
		if decided {
			checks++
		}
	}
	e.ReportDuration(took, checks)
}

// observeFailure counts a check that failed with err if it was cancelled. It reports whether the
// caller still got a decision, whose duration should be recorded.
func (e *Engine) observeFailure(ctx context.Context, err error) (decided bool) {
	switch {
	case errors.Is(err, policy.ErrInput):
		return false
	case cancelled(ctx):
		e.ReportCancelled()
		return false
	}
	return true
}
