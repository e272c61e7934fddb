package sched

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkRestsForAWhileAfterASlowYield(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var w cpuWatch
		w.timeYield(func() { time.Sleep(slowYield / 2) })
		if w.isShort() {
			t.Error("work rests although no yield has been slow")
		}

		w.timeYield(func() { time.Sleep(slowYield) })
		time.Sleep(shortageLasts / 2)
		if !w.isShort() {
			t.Error("work yields in a process that is short of CPU")
		}
		time.Sleep(shortageLasts / 2)
		if w.isShort() {
			t.Error("work still rests after the shortage")
		}
	})
}
