package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestLeavingNodeWaitsWhileCallsAreDelivered(t *testing.T) {
	const perCall = 500 * time.Millisecond
	for name, row := range map[string]struct {
		calls, stuck int
		want         time.Duration
	}{
		"nothing pending": {},
		"slow owner":      {calls: 6, want: 3 * time.Second},
		"silent owner":    {calls: 6, stuck: 6, want: time.Second},
		"one stuck call":  {calls: 5, stuck: 1, want: 3 * time.Second},
		"out of time":     {calls: 100, want: 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				began := time.Now()
				awaitDelivery(ctx, deliveryAfterHandoff, func() int { return max(row.calls-int(time.Since(began)/perCall), row.stuck) })
				if waited := time.Since(began); waited != row.want {
					t.Errorf("waited %v, want %v", waited, row.want)
				}
			})
		})
	}
}
