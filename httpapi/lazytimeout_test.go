package httpapi

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestLazyTimeoutCountsFromItsCreation(t *testing.T) {
	t.Parallel()
	for _, firstUse := range []time.Duration{0, time.Second, 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx := withLazyTimeout(t.Context(), 2*time.Second)
			defer ctx.stop()
			time.Sleep(firstUse)
			if expired := ctx.Err() != nil; expired != (firstUse > 2*time.Second) {
				t.Errorf("after %v: error %v", firstUse, ctx.Err())
			}
			<-ctx.Done()
			if waited := time.Since(began); waited != max(firstUse, 2*time.Second) || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
				t.Errorf("first used after %v: ended after %v with %v", firstUse, waited, ctx.Err())
			}
		})
	}
}

// A caller who has left is denied, and one who ran out of time gets the failure mode.
func TestLazyTimeoutFollowsItsParent(t *testing.T) {
	t.Parallel()
	type valueKey struct{}
	parent, leave := context.WithTimeout(context.WithValue(t.Context(), valueKey{}, "value"), time.Hour)
	ctx := withLazyTimeout(parent, 2*time.Hour)
	defer ctx.stop()
	leave()
	want, _ := parent.Deadline()
	if got, _ := ctx.Deadline(); !got.Equal(want) || !errors.Is(ctx.Err(), context.Canceled) || ctx.Value(valueKey{}) != "value" {
		t.Errorf("deadline %v, error %v, value %v", got, ctx.Err(), ctx.Value(valueKey{}))
	}
}

func TestLazyTimeoutStops(t *testing.T) {
	t.Parallel()
	ctx := withLazyTimeout(t.Context(), time.Hour)
	done := ctx.Done()
	ctx.stop()
	select {
	case <-done:
	default:
		t.Error("still running")
	}
}
