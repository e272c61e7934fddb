package httpapi

import (
	"context"
	"time"
)

// sleep waits for delay and reports true, unless ctx ends first. It returns false at once if
// the deadline of ctx is too early.
func sleep(ctx context.Context, delay time.Duration) bool {
	if delay <= 0 {
		return true
	}
	if pastDeadline(ctx, delay) > 0 {
		return false
	}
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// pastDeadline returns how far beyond the deadline of ctx a delay would end, or 0 or less if
// it would not.
func pastDeadline(ctx context.Context, delay time.Duration) time.Duration {
	if delay <= 0 {
		return 0
	}
	deadline, limited := ctx.Deadline()
	if !limited {
		return 0
	}
	return delay - time.Until(deadline)
}

// hasEnded reports whether ctx is canceled or past its deadline. A check that ends at
// the deadline can return before ctx has an error.
func hasEnded(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || (limited && !time.Now().Before(deadline))
}
