package client

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestThrottleFollowsRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var th throttle
		wantLimit := func(limit int32) {
			t.Helper()
			if !th.admits(limit-1, time.Second) || th.admits(limit, time.Second) {
				t.Errorf("the limit is %v, want %d", th.limit, limit)
			}
		}
		refuseRound := func() {
			sent := time.Now()
			time.Sleep(time.Second)
			for range 100 {
				th.noteRefusal(sent, 10_000)
			}
		}

		for _, limit := range []int32{1024, 512, 256, 128, 128} {
			refuseRound()
			wantLimit(limit)
		}
		for range 10 * answersPerStep {
			th.noteAnswer()
		}
		wantLimit(138)

		time.Sleep(6 * time.Second)
		if !th.admits(10_000, time.Second) {
			t.Error("the client still holds checks back after the flood")
		}
	})
}
