package testcluster_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const handedKeys = 60

// withCounts runs test on a cluster of n1 to nN in which each key has been checked once.
func withCounts(t *testing.T, size int, disks bool, test func(t *testing.T, c *testcluster.Cluster)) {
	t.Helper()
	o := testcluster.Options{Policies: []policy.Policy{limited(10)}, Disks: disks}
	inBubble(t, o, func(t *testing.T, c *testcluster.Cluster) {
		for i := range size {
			c.Start(fmt.Sprint("n", i+1), testcluster.NodeOptions{})
		}
		c.Await(10*time.Second, "a healthy cluster", func() bool { return whole(c)() && healthy(c) })
		for key := range handedKeys {
			ask(t, c.Node("n1"), fmt.Sprint(key))
		}
		time.Sleep(time.Second)
		test(t, c)
	})
}

// closeTogether closes nodes at the same time, and returns how long that took and their errors.
func closeTogether(t *testing.T, c *testcluster.Cluster, within time.Duration, names ...string) (time.Duration, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	began := time.Now()
	errs := make([]error, len(names))
	var closing sync.WaitGroup
	for i, name := range names {
		closing.Go(func() { errs[i] = c.Node(name).Close(ctx) })
	}
	closing.Wait()
	took := time.Since(began)
	for _, name := range names {
		c.Kill(name) // the process exits
	}
	return took, errors.Join(errs...)
}

// lostCounts lets the cluster recover, and returns how many keys a node has forgotten.
func lostCounts(t *testing.T, c *testcluster.Cluster, name string) (lost int) {
	t.Helper()
	time.Sleep(20 * time.Second)
	for key := range handedKeys {
		d, err := c.Node(name).Peek(t.Context(), "api", fmt.Sprint(key))
		if err != nil || d.Remaining != 9 {
			lost++
		}
	}
	return lost
}

// starve lets a node run for 2 ms of every 200, and waits until the cluster has adapted to that.
func starve(c *testcluster.Cluster, name string) {
	c.Throttle(name, 198*time.Millisecond, 200*time.Millisecond)
	time.Sleep(3 * time.Second)
}

// The handoff needs more than the time that the nodes have, and goes on until its last second.
func TestHandoffToStarvedNodeUsesItsTime(t *testing.T) {
	withCounts(t, 3, false, func(t *testing.T, c *testcluster.Cluster) {
		starve(c, "n3")
		c.Slow("n3", 300*time.Millisecond)
		time.Sleep(15 * time.Second)
		n1 := c.Node("n1")
		n2 := c.Node("n2")
		handedOff := func() uint64 { return n1.Status().HandoffsOut + n2.Status().HandoffsOut }
		late := make(chan uint64, 1)
		time.AfterFunc(8*time.Second, func() { late <- handedOff() })

		_, err := closeTogether(t, c, 10*time.Second, "n1", "n2")
		if before := <-late; handedOff() == before {
			t.Errorf("the handoff has stopped within 8 s, after %d partitions", before)
		}
		// Whether n3 has all copies by then depends on whether it was taken for down meanwhile.
		if lost := lostCounts(t, c, "n3"); lost > 0 && !errors.Is(err, murmurate.ErrCountersLost) {
			t.Errorf("%d counters are lost, but closing returned %v", lost, err)
		}
	})
}

func TestHandoffThatRunsOutOfTimeReportsTheLoss(t *testing.T) {
	withCounts(t, 3, false, func(t *testing.T, c *testcluster.Cluster) {
		starve(c, "n3")
		c.Slow("n3", 200*time.Millisecond)
		_, err := closeTogether(t, c, 400*time.Millisecond, "n1", "n2")
		if lost := lostCounts(t, c, "n3"); lost == 0 || !errors.Is(err, murmurate.ErrCountersLost) {
			t.Errorf("%d counters are lost, and closing returned %v; want a loss, and its report", lost, err)
		}
		if !c.Node("n3").Status().Majority {
			t.Error("the remaining node has no majority")
		}
	})
}

// A node that is stalled for the whole stop is removed as down, but it still runs.
func TestStopBesideStalledNodeReportsTheLoss(t *testing.T) {
	withCounts(t, 3, false, func(t *testing.T, c *testcluster.Cluster) {
		c.Stall("n3", 12*time.Second)
		_, err := closeTogether(t, c, 10*time.Second, "n1", "n2")
		time.Sleep(12 * time.Second)
		if lost := lostCounts(t, c, "n3"); lost == 0 || !errors.Is(err, murmurate.ErrCountersLost) {
			t.Errorf("%d counters are lost, and closing returned %v; want a loss, and its report", lost, err)
		}
	})
}

// The only node waits for a starved replacement that it has yet to admit.
func TestOnlyNodeHandsOffToStarvedNewcomer(t *testing.T) {
	withCounts(t, 1, false, func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(20*time.Millisecond, 0)
		c.Start("n2", testcluster.NodeOptions{})
		if handed := c.Node("n1").Status().HandoffsOut; handed > 0 {
			t.Fatalf("n2 has %d partitions already", handed)
		}
		c.Throttle("n2", 198*time.Millisecond, 200*time.Millisecond)
		took, err := closeTogether(t, c, 10*time.Second, "n1")
		c.Throttle("n2", 0, 0)
		if lost := lostCounts(t, c, "n2"); lost > 0 || errors.Is(err, murmurate.ErrCountersLost) {
			t.Errorf("%d counters are lost, and closing returned %v after %v", lost, err, took)
		}
	})
}

func TestStopsThatLoseNothing(t *testing.T) {
	t.Run("all nodes stop", func(t *testing.T) {
		withCounts(t, 3, false, func(t *testing.T, c *testcluster.Cluster) {
			if _, err := closeTogether(t, c, 10*time.Second, "n1", "n2", "n3"); err != nil {
				t.Error(err)
			}
		})
	})
	t.Run("the others have crashed", func(t *testing.T) {
		withCounts(t, 3, false, func(t *testing.T, c *testcluster.Cluster) {
			c.Kill("n2")
			c.Kill("n3")
			if _, err := closeTogether(t, c, 10*time.Second, "n1"); err != nil {
				t.Error(err)
			}
		})
	})
	t.Run("the standbys have the counters", func(t *testing.T) {
		withCounts(t, 2, false, func(t *testing.T, c *testcluster.Cluster) {
			starve(c, "n1")
			_, err := closeTogether(t, c, time.Second, "n2")
			c.Throttle("n1", 0, 0)
			wantUnfinishedWithoutLoss(t, err)
			if lost := lostCounts(t, c, "n1"); lost > 0 {
				t.Errorf("%d counters are lost", lost)
			}
		})
	})
	t.Run("the disks have the counters", func(t *testing.T) {
		withCounts(t, 3, true, func(t *testing.T, c *testcluster.Cluster) {
			starve(c, "n3")
			_, err := closeTogether(t, c, time.Second, "n1", "n2")
			wantUnfinishedWithoutLoss(t, err)
		})
	})
}

func wantUnfinishedWithoutLoss(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, murmurate.ErrCountersLost) {
		t.Errorf("closing returned %v, want it to run out of time without a loss", err)
	}
}
