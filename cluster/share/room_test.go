package share

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

func TestFloodLeavesRoomForOtherPendingUsage(t *testing.T) {
	t.Parallel()
	pending := newPendingUsage(cluster.NewClock())
	call, results := clustertest.Take(limiter.Subject{}, limiter.Limit{Algorithm: limiter.TokenBucket, Count: 5, Burst: 5, Period: time.Hour})
	results[0].Allowed = true
	admit := func(group uint32) {
		call.Subject.Lo++
		call.Charges[0].Group = group
		pending.record(call, results, false)
	}
	for range maxPending + 100 {
		admit(1)
	}
	admit(2)
	subjects := pending.subjects()
	if len(subjects) != maxPending+1 || !slices.Contains(subjects, call.Subject) {
		t.Errorf("%d keys are pending, want %d of the flood and one of the other group", len(subjects), maxPending)
	}
}
