package testcluster

import (
	"context"
	"fmt"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// shortestWait keeps a Wait from spinning on denials without a RetryAfter.
const shortestWait = time.Millisecond

// Wait consumes answers until one allows the request. It sleeps for the RetryAfter of each
// denial, and for the Delay of the final answer.
//
// The error is nil if and only if the request was allowed. Otherwise it is the Err of a denial,
// murmurate.ErrNever or the error of ctx. If the deadline of ctx is before the next attempt,
// Wait returns context.DeadlineExceeded, wrapped, at once.
func (l *Limiter) Wait(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return l.wait(ctx, policy.Request{Policy: policyName, Key: key})
}

// WaitN is like [Limiter.Wait] with a cost of units. If units is 0, it peeks with a cost of 1.
func (l *Limiter) WaitN(ctx context.Context, policyName, key string, units int64) (policy.Decision, error) {
	return policy.DecideUnits(ctx, l.wait, policy.Request{Policy: policyName, Key: key}, units)
}

func (l *Limiter) wait(ctx context.Context, r policy.Request) (policy.Decision, error) {
	for {
		if err := ctx.Err(); err != nil {
			return policy.Decision{}, err
		}
		d, err := l.Check(ctx, r)
		switch {
		case d.Allowed:
			err = sleep(ctx, d.Delay)
			d.Allowed = err == nil
			return d, err
		case err != nil:
			return d, err
		case d.RetryAfter == limiter.Never:
			return d, murmurate.ErrNever
		}
		if err := sleep(ctx, max(d.RetryAfter, shortestWait)); err != nil {
			return d, err
		}
	}
}

// sleep waits for d or until ctx ends. It fails at once if the deadline of ctx is less than d
// away.
func sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return nil
	}
	if end, limited := ctx.Deadline(); limited && time.Until(end) < d {
		return fmt.Errorf("testcluster: the request can pass in %v at the earliest: %w", d, context.DeadlineExceeded)
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
