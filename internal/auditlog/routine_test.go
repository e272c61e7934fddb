package auditlog

import (
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func withRoutine(t *testing.T, test func(t *testing.T, r *Routine, log *testkit.Log)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log testkit.Log
		test(t, NewRoutine(log.Logger(), func(amounts map[string]int64) []any { return []any{"cost", amounts["cost"]} }), &log)
	})
}

// change makes n changes, and returns how many get their own line.
func change(r *Routine, k Kind, n int, cost int64) (single int) {
	for range n {
		if !r.Absorb(k, map[string]int64{"cost": cost}) {
			single++
		}
	}
	return single
}

var shop = Kind{Message: "usage adjusted", Policy: "plan", Caller: "shop"}

func TestRoutineChangesAreSummedUp(t *testing.T) {
	withRoutine(t, func(t *testing.T, r *Routine, log *testkit.Log) {
		if got := change(r, shop, 1000, 2); got != SingleLines {
			t.Errorf("%d lines in the first minute", got)
		}
		if change(r, Kind{Message: shop.Message, Policy: shop.Policy, Caller: "blog"}, 1, 2) != 1 {
			t.Error("one caller's changes have hidden another's")
		}

		time.Sleep(Interval + time.Second)
		if got := change(r, shop, 5, 1); got != 0 {
			t.Errorf("%d lines in the second minute", got)
		}
		time.Sleep(2 * Interval)
		if got := change(r, shop, 5, 1); got != 5 {
			t.Errorf("%d lines after a quiet minute", got)
		}
		time.Sleep(time.Hour)
		if len(log.Lines("caller=shop")) != 2 || !log.Contains("policy=plan calls=990 cost=1980 ") || !log.Contains("calls=5 cost=5 ") {
			t.Errorf("log:\n%s", log)
		}
	})
}

func TestFlushLogsEachSumOnce(t *testing.T) {
	withRoutine(t, func(t *testing.T, r *Routine, log *testkit.Log) {
		change(r, shop, SingleLines+3, math.MaxInt64/2)
		r.Flush()
		if !log.Contains(fmt.Sprint("calls=3 cost=", int64(math.MaxInt64))) {
			t.Errorf("log:\n%s", log)
		}
		r.Flush()
		time.Sleep(time.Hour)
		if len(log.Lines("calls=")) != 1 {
			t.Errorf("log:\n%s", log)
		}
	})
}

func TestInventedPoliciesAreSummedUpTogether(t *testing.T) {
	withRoutine(t, func(t *testing.T, r *Routine, log *testkit.Log) {
		single := 0
		for i := range 3 * maxKinds {
			single += change(r, Kind{Message: shop.Message, Policy: fmt.Sprint("inline:", i), Caller: "shop"}, 1, 1)
		}
		r.Flush()
		if single != maxKinds+SingleLines || !log.Contains(fmt.Sprint("policy=(other) calls=", 2*maxKinds-SingleLines)) {
			t.Errorf("%d single lines, and:\n%s", single, log)
		}
	})
}
