package overrides

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster/overrides/internal/replica"
)

// What is set is on disk when Set returns, whatever happens next.
func TestOverridesSurviveARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{}
		a := overridesOf(t, "a", d)
		set(t, a, 1, "lasting", 0)
		set(t, a, 2, "an hour", time.Hour)
		set(t, a, 3, "a minute", time.Minute)
		set(t, a, 4, "removed", 0)
		remove(t, a, 4, true)
		a.shut()
		time.Sleep(30 * time.Minute)
		a = overridesOf(t, "a", d)
		wantOverrides(t, "half an hour later", "1=lasting 2=an hour", a)
		if o, _ := a.Get(numbered(2)); o.Left() != 30*time.Minute {
			t.Errorf("%v are left", o.Left())
		}
		b := overridesOf(t, "b", nil)
		replicate(t, a, b)
		wantOverrides(t, "at another node", "1=lasting 2=an hour", b)
		if b.stats().Tombstones != 1 {
			t.Error("the removal is forgotten")
		}
	})
}

// What others have set is saved a moment after it is in force.
func TestOverridesFromPeersAreSaved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{}
		a := overridesOf(t, "a", nil)
		b := overridesOf(t, "b", d)
		for n := range 3 * replica.SaveBatch {
			set(t, a, n, "x", 0)
		}
		replicate(t, a, b)
		synctest.Wait()
		if n := len(d.saved()); n != 3*replica.SaveBatch {
			t.Errorf("%d are saved", n)
		}
		remove(t, a, 0, true)
		replicate(t, a, b)
		b.shut()
		b = overridesOf(t, "b", d)
		if b.Len() < 3*replica.SaveBatch-1 {
			t.Errorf("%d are left", b.Len())
		}
	})
}

// Close saves the latest changes from peers.
func TestClosingSaves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{broken: true}
		a := overridesOf(t, "a", nil)
		b := overridesOf(t, "b", d)
		set(t, a, 1, "x", 0)
		replicate(t, a, b)
		synctest.Wait()
		d.setBroken(false)
		if err := b.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		wantOverrides(t, "saved", "1=x", overridesOf(t, "b", d))
		if _, err := b.Set(numbered(2), nil, 0); err == nil {
			t.Error("a closed node took an override")
		}
	})
}

func TestDiskThatFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{}
		a := overridesOf(t, "a", nil)
		b := overridesOf(t, "b", d)
		set(t, b, 1, "x", 0)
		d.setBroken(true)
		if _, err := b.Set(numbered(1), []byte("y"), 0); err == nil {
			t.Error("set without a disk")
		}
		if _, err := b.Remove(numbered(1)); err == nil {
			t.Error("removed without a disk")
		}
		wantOverrides(t, "nothing has changed", "1=x", b)
		set(t, a, 2, "from elsewhere", 0)
		replicate(t, a, b)
		wantOverrides(t, "what others set holds", "1=x 2=from elsewhere", b)
		time.Sleep(10 * saveRetry)
		d.setBroken(false)
		time.Sleep(2 * saveRetry)
		b.shut()
		wantOverrides(t, "and is saved later", "1=x 2=from elsewhere", overridesOf(t, "b", d))
	})
}

// The knowledge that an override has ended survives a restart, and deleted tombstones leave the store.
func TestEndsAreSaved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{}
		a := overridesOf(t, "a", d)
		away := overridesOf(t, "away", nil)
		set(t, a, 1, "x", 0)
		set(t, a, 2, "y", 0)
		replicate(t, a, away)
		remove(t, a, 1, true)
		time.Sleep(replica.TombstoneLife + 2*replica.SweepInterval)
		remove(t, a, 2, true)
		a.shut()
		time.Sleep(replica.TombstoneLife + time.Second)
		a = overridesOf(t, "a", d)
		replicate(t, away, a)
		wantOverrides(t, "long removed", "", a)
		time.Sleep(replica.TombstoneLife + 2*replica.SweepInterval)
		if n := len(d.saved()); n != 1 {
			t.Errorf("%d records are saved, want one range", n)
		}
	})
}

// Records that were not written here, or by a later version, change nothing.
func TestMalformedStoredRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &disk{}
		a := overridesOf(t, "a", d)
		set(t, a, 1, "x", 0)
		a.shut()
		if err := d.Put(map[string][]byte{
			"short": {1}, "empty": {}, "format": append(make([]byte, 8), 2), "floor": {1, 2},
		}); err != nil {
			t.Fatal(err)
		}
		wantOverrides(t, "the others", "1=x", overridesOf(t, "a", d))
	})
}
