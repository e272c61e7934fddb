package limiter

import (
	"testing"
	"time"
)

func TestUsedUp(t *testing.T) {
	t.Parallel()
	// The monotonic time is negative if the limit was used up before this process started.
	for _, mono := range []time.Duration{time.Hour, -time.Second, -10 * time.Second, -time.Hour} {
		t.Run(mono.String(), func(t *testing.T) { checkUsedUp(t, mono) })
	}
}

func checkUsedUp(t *testing.T, mono time.Duration) {
	limit := func(a Algorithm, align Align) *Limit {
		return &Limit{Algorithm: a, Count: 10, Period: 10 * time.Second, Align: align}
	}
	since := Instant{Mono: int64(mono), Wall: int64(time.Hour + 4*time.Second)} // 4 s into a window
	for _, row := range []struct {
		name  string
		limit *Limit
		after time.Duration
		left  int64
		retry time.Duration // of a call that costs 5
	}{
		{"bucket", limit(TokenBucket, 0), 0, 0, 5 * time.Second},
		{"bucket, later", limit(TokenBucket, 0), 3 * time.Second, 3, 2 * time.Second},
		{"bucket, full again", limit(TokenBucket, 0), time.Minute, 10, 0},
		{"window", limit(FixedWindow, AlignEpoch), 5 * time.Second, 0, time.Second},
		{"next window", limit(FixedWindow, AlignEpoch), 6 * time.Second, 10, 0},
		{"own window", limit(FixedWindow, AlignFirst), 6 * time.Second, 0, 4 * time.Second},
		{"sliding window", limit(SlidingWindow, 0), 8 * time.Second, 2, 3 * time.Second}, // 2 s into the next
		{"log", limit(SlidingLog, 0), 9 * time.Second, 0, time.Second},
		{"log, later", limit(SlidingLog, 0), 10 * time.Second, 10, 0},
		{"slots", limit(Concurrency, 0), 9 * time.Second, 0, time.Second},
	} {
		now := Instant{Mono: since.Mono + int64(row.after), Wall: since.Wall + int64(row.after)}
		got := row.limit.UsedUp(since, now, 5)
		if got.Remaining != row.left || got.RetryAfter != row.retry || got.Allowed != (row.retry == 0) {
			t.Errorf("%s: %+v, want %d left and %v to wait", row.name, got, row.left, row.retry)
		}
	}
}
