package integration

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const (
	oneDay  = 24 * time.Hour
	january = 31 * oneDay
)

// runAt runs a node on dir whose clock starts that long after 2000-01-01.
func runAt(t *testing.T, dir string, after time.Duration, steps func(t *testing.T, n *murmurate.Node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(after)
		steps(t, start(t, murmurate.Options{Alone: true, DataDir: dir, Policies: policies(t, monthly)}))
	})
}

func TestStartWithTheClockAhead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ahead          time.Duration
		used, february int64 // during the step; left in February
	}{
		"next month":            {40 * oneDay, 0, 10},
		"next month with calls": {40 * oneDay, 2, 8},
		"end of the month":      {january - 2*time.Second, 2, 8},
		"ten years with calls":  {3650 * oneDay, 2, 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			runAt(t, dir, 0, func(t *testing.T, n *murmurate.Node) {
				taker(t)(n, 6, true, 4)
				if _, err := n.SetOverride("plan", "thief", policy.Override{Blocked: true}, oneDay); err != nil {
					t.Fatal(err)
				}
			})
			runAt(t, dir, c.ahead, func(t *testing.T, n *murmurate.Node) {
				time.Sleep(4 * time.Second)
				taker(t)(n, c.used, true, 10-c.used)
			})
			for range 2 {
				runAt(t, dir, time.Hour, func(t *testing.T, n *murmurate.Node) {
					if d, err := n.Peek(t.Context(), "plan", "user"); err != nil || d.Remaining != 4-c.used || d.ResetAfter != january-time.Hour {
						t.Errorf("%d left for %v, want %d until February: %v", d.Remaining, d.ResetAfter, 4-c.used, err)
					}
					if o, ok, _ := n.Override("plan", "thief"); !ok || o.Expires != 23*time.Hour {
						t.Errorf("block in force: %t, for %v", ok, o.Expires)
					}
				})
			}
			runAt(t, dir, january, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, c.february-1) })
		})
	}
}

// A clock that is behind gives back neither the last period nor the present one.
func TestStartWithTheClockBehind(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runAt(t, dir, 0, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 9) })
	runAt(t, dir, january, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 10, true, 0) })
	runAt(t, dir, january-time.Minute, func(t *testing.T, n *murmurate.Node) {
		taker(t)(n, 1, false, 0)
		time.Sleep(2 * time.Minute)
		taker(t)(n, 1, false, 0)
	})
	runAt(t, dir, january+time.Hour, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, false, 0) })
}

func TestCallsUnderAClockThatIsBehindStayCharged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runAt(t, dir, oneDay, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 9) })
	runAt(t, dir, january+oneDay, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 9) })
	runAt(t, dir, 0, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 8, true, 0) })
	runAt(t, dir, january+2*oneDay, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 0) })
}

func TestRepeatedWrongStartsChargeEachCallOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runAt(t, dir, 0, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 9) })
	for i := range int64(3) {
		runAt(t, dir, january+oneDay, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 9-i) })
		runAt(t, dir, oneDay, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 0, true, 8-i) })
	}
}

func TestHandoffAfterAStartWithTheClockBehind(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	own := testcluster.NodeOptions{DataDir: t.TempDir()}
	run := func(after time.Duration, steps func(c *testcluster.Cluster)) {
		testcluster.Run(t, 0, func(_ *testing.T, c *testcluster.Cluster) {
			time.Sleep(after)
			c.Start("own", own)
			steps(c)
		}, monthly)
	}
	spend := func(c *testcluster.Cluster, cost, remaining int64) {
		for key := range 20 {
			if d, err := c.Node("own").AllowN(context.Background(), "plan", fmt.Sprint(key), cost); err != nil || d.Remaining != remaining {
				t.Errorf("key %d: %d left, want %d: %v", key, d.Remaining, remaining, err)
			}
		}
	}
	peer := testcluster.NodeOptions{DataDir: t.TempDir()}
	run(oneDay, func(c *testcluster.Cluster) { spend(c, 1, 9) })
	run(january+oneDay, func(c *testcluster.Cluster) { spend(c, 9, 1) })
	run(0, func(*testcluster.Cluster) {})
	run(january+2*oneDay, func(c *testcluster.Cluster) {
		c.Start("peer", peer)
		time.Sleep(10 * time.Second)
		spend(c, 1, 0)
	})
}

// Use from a run with the clock ahead shows in a peek, and a reset clears it.
func TestResetOfAPeriodThatWasUsedEarly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runAt(t, dir, 0, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 9) })
	runAt(t, dir, january+oneDay, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 3, true, 7) })
	runAt(t, dir, time.Hour, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 5) })
	runAt(t, dir, january, func(t *testing.T, n *murmurate.Node) {
		taker(t)(n, 0, true, 7)
		if _, err := resetByName(t.Context(), n, "plan", "user"); err != nil {
			t.Error(err)
		}
	})
	runAt(t, dir, january, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 9) })
}

// A node opens next month's windows with its clock ahead, hands them to a peer
// when it stops, and gets them back after its restart with the right clock.
func TestWindowsOfAWrongClockComeBackFromAPeer(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	own := testcluster.NodeOptions{DataDir: t.TempDir()}
	peer := testcluster.NodeOptions{DataDir: t.TempDir()}
	run := func(after time.Duration, cost, remaining int64) {
		testcluster.Run(t, 0, func(t *testing.T, c *testcluster.Cluster) {
			time.Sleep(after)
			c.Start("peer", peer)
			c.Start("own", own)
			time.Sleep(10 * time.Second)
			for key, owned := 0, 0; owned < 5; key++ {
				if id, _ := c.Node("own").OwnerOf("plan", fmt.Sprint(key)); id != "own" {
					continue
				}
				owned++
				if d, err := c.Node("peer").AllowN(t.Context(), "plan", fmt.Sprint(key), cost); err != nil || d.Remaining != remaining {
					t.Errorf("after %v: %d left, want %d: %v", after, d.Remaining, remaining, err)
				}
			}
			if after == january {
				c.Stop("own")
			} else {
				c.Kill("own")
			}
		}, monthly)
	}
	run(0, 6, 4)
	run(january, 2, 8)
	run(time.Hour, 1, 1)
}
