package sched

import (
	"context"
	"time"
)

// This file makes a request wait within the deadline of its context.
//
// A request that must wait for its turn calls [Sleep]. That fails at once if the turn would come
// after the deadline, and [PastDeadline] says by how much. [Wait] is for a pause between two attempts,
// which lasts until the context really ends.

// Sleep waits for delay and reports true, unless ctx ends first. It returns false at once if
// the deadline of ctx is too early.
func Sleep(ctx context.Context, delay time.Duration) bool {
	if delay <= 0 {
		return true
	}
	if PastDeadline(ctx, delay) > 0 {
		return false
	}
	return Wait(ctx, delay) == nil
}

// Wait waits for delay, or returns the error of ctx if that ends first. Unlike [Sleep], it does not
// give up early.
func Wait(ctx context.Context, delay time.Duration) error {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// PastDeadline returns how far beyond the deadline of ctx a delay would end, or 0 or less if
// it would not.
func PastDeadline(ctx context.Context, delay time.Duration) time.Duration {
	if delay <= 0 {
		return 0
	}
	deadline, limited := ctx.Deadline()
	if !limited {
		return 0
	}
	return delay - time.Until(deadline)
}
