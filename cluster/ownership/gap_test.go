package ownership

import (
	"testing"
	"time"
)

func TestOnlyANewLossRestartsAGap(t *testing.T) {
	t.Parallel()
	g := newDriver(t, options()).primary
	g.install(configOf(Active, Active))
	wantAge := func(after string, want time.Duration) {
		t.Helper()
		if got := g.snapshot(0).GapAge; got != want {
			t.Errorf("after %s, the gap is %v old, want %v", after, got, want)
		}
	}

	g.receiveOrdered(2, Snapshot{Term: 2, Gap: AllLost, GapAge: 100 * time.Hour})
	wantAge("a snapshot", 100*time.Hour)

	g.now += time.Hour
	g.setCopy(OpLabel, 0, Replica, 2, MemoryLost)
	wantAge("narrowing", 101*time.Hour)

	g.receiveOrdered(2, Snapshot{Term: 4, Gap: MemoryLost, GapAge: time.Second})
	wantAge("a snapshot of a later gap", time.Second)

	g.demoteToStray(0)
	g.setCopy(OpOpen, 0, Owner, 6, AllLost)
	wantAge("a second loss", 0)
}
