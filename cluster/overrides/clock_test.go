package overrides

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/overrides/internal/replica"
	"github.com/murmurate/murmurate/limiter"
)

// A node whose clock is ahead at its start ends no override on its peers, and
// gets its own back from them.
func TestWrongClockEndsNoOverrideOfPeers(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{2 * time.Hour, 40 * 24 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			d := &disk{}
			a := overridesOf(t, "a", d)
			set(t, a, 1, "block", time.Hour)
			updates, _ := a.Since(nil, 0, cluster.MaxOverrideBytes)
			a.shut()
			time.Sleep(ahead)
			a = overridesOf(t, "a", d)
			b := overridesOf(t, "b", nil)
			if err := b.Merge(updates); err != nil { // no time has passed for b
				t.Fatal(err)
			}
			replicate(t, a, b)
			replicate(t, b, a)
			wantOverrides(t, "after the exchange", "1=block", a, b)
		})
	}
}

func TestOverridesExpireWhileTheMachineSleeps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var slept, changes atomic.Int64
		a := New(Options{Node: "a", Changed: func(s []limiter.Subject) {
			if slices.Contains(s, numbered(2)) {
				changes.Add(1)
			}
		}})
		a.clock = newClock(func() time.Duration { return time.Duration(slept.Load()) })
		a.Start()
		t.Cleanup(a.shut)
		set(t, a, 1, "ends in the sleep", time.Hour)
		set(t, a, 2, "outlasts it", 10*time.Hour)
		synctest.Wait()

		slept.Store(int64(8 * time.Hour))
		set(t, a, 3, "after it", time.Hour)
		time.Sleep(time.Second)
		wantOverrides(t, "awake", "2=outlasts it 3=after it", a)
		if o, _ := a.Get(numbered(2)); o.Left() != 2*time.Hour-time.Second || changes.Load() != 2 {
			t.Errorf("%v are left, and %d changes were reported", o.Left(), changes.Load())
		}
	})
}

func TestOverrideThatExpiredWhileDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{}
		a := overridesOf(t, "a", d)
		away := overridesOf(t, "away", nil)
		set(t, a, 1, "old", 0)
		replicate(t, a, away)
		set(t, a, 1, "new", time.Minute)
		set(t, a, 2, "other", time.Minute)
		a.shut()
		time.Sleep(time.Hour)
		a = overridesOf(t, "a", d)
		replicate(t, away, a)
		replicate(t, a, away)
		wantOverrides(t, "it still replaces an older one", "", a, away)
		time.Sleep(replica.TombstoneLife + 2*replica.SweepInterval)
		if n := d.subjects(); n != 0 {
			t.Errorf("%d records are saved", n)
		}
	})
}

// Forgetting an old removal at the start must not end older permanent overrides.
func TestPermanentOverridesSurviveALongStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{}
		a := overridesOf(t, "a", d)
		for n := range 100 {
			set(t, a, n, "block", 0)
		}
		for n := range 50 {
			remove(t, a, n, true)
		}
		a.shut()
		time.Sleep(2 * replica.TombstoneLife)
		if n := overridesOf(t, "a", d).Len(); n != 50 {
			t.Errorf("%d overrides are in force, want 50", n)
		}
	})
}
