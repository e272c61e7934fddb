package waiter

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Otherwise the callers after them would check too early, and could pass each other.
func TestOutlookKeepsTheLaterOfAnswersThatArriveOutOfOrder(t *testing.T) {
	for _, roundTrip := range []time.Duration{0, time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			var o outlook
			sent := time.Now()
			time.Sleep(roundTrip)
			for _, resetAfter := range []time.Duration{3 * time.Second, 2 * time.Second} {
				limit := policy.LimitResult{ResetAfter: resetAfter, Algorithm: limiter.TokenBucket}
				o.update(&policy.Decision{Limits: []policy.LimitResult{limit}}, o.of, sent)
			}
			if got := o.limits[0].ResetAfter; got != 3*time.Second {
				t.Errorf("with a round trip of %v, the bucket seems to be full in %v", roundTrip, got)
			}
		})
	}
}
