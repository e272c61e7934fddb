package integration

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const savedKeys = 30

// untilCheckpoint is a time after which a small node has saved every change.
const untilCheckpoint = 65 * time.Second

func withBansAndDailyLimits() testcluster.Options {
	daily := limiter.Limit{Name: "day", Algorithm: limiter.FixedWindow, Count: 90, Period: 24 * time.Hour}
	once := limiter.Limit{Name: "once", Algorithm: limiter.TokenBucket, Count: 1, Period: time.Second}
	return testcluster.Options{Disks: true, Policies: []policy.Policy{
		{Name: "login", Limits: []limiter.Limit{once}, Cooldown: policy.Cooldown{For: 24 * time.Hour}},
		{Name: "daily", Limits: []limiter.Limit{daily}},
		{Name: "provider", Limits: []limiter.Limit{daily}},
	}}
}

// banAndSpend bans each key of "login", and spends 40 of each key of "daily".
func banAndSpend(t *testing.T, n *testcluster.Node) {
	t.Helper()
	for i := range savedKeys {
		key := fmt.Sprint(i)
		spendUnits(t, n.Node, "login", key, 1)
		if d, err := n.Allow(t.Context(), "login", key); err != nil || d.Allowed {
			t.Fatalf("the second login: %+v, %v", d, err)
		}
		spendUnits(t, n.Node, "daily", key, 40)
	}
}

// resetEvenKeys undoes banAndSpend for half of the keys.
func resetEvenKeys(t *testing.T, n *testcluster.Node) {
	t.Helper()
	for i := 0; i < savedKeys; i += 2 {
		for _, name := range []string{"login", "daily"} {
			_, err := n.Reset(t.Context(), name, fmt.Sprint(i))
			testkit.Must(t, err)
		}
	}
}

// wantBansAndCounts requires what banAndSpend has left, except for the keys that were reset.
func wantBansAndCounts(t *testing.T, n *testcluster.Node, evenKeysReset bool) {
	t.Helper()
	for i := range savedKeys {
		key := fmt.Sprint(i)
		wasReset := evenKeysReset && i%2 == 0
		if d, err := n.Peek(t.Context(), "login", key); err != nil || d.Allowed != wasReset {
			t.Errorf("login of %s: allowed %t (%v), want %t", key, d.Allowed, err, wasReset)
		}
		if wasReset {
			wantUnits(t, n.Node, "daily", key, 90)
		} else {
			wantUnits(t, n.Node, "daily", key, 50)
		}
	}
}

func killAll(c *testcluster.Cluster) (names []string) {
	for _, n := range c.Nodes() {
		names = append(names, n.Name())
	}
	for _, name := range names {
		c.Kill(name)
	}
	return names
}

// restartInTurn starts the nodes one after another, and waits until the cluster has settled.
func restartInTurn(c *testcluster.Cluster, names ...string) {
	for _, name := range names {
		c.Restart(name)
	}
	time.Sleep(5 * time.Second)
}

func TestBansAndLimitsSurviveACrashOfAllNodes(t *testing.T) {
	t.Parallel()
	for _, size := range testkit.Pick(t, []int{1, 3}, []int{1, 2, 3, 5}) {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			testcluster.RunWith(t, size, withBansAndDailyLimits(), func(t *testing.T, c *testcluster.Cluster) {
				n := c.Node("n1")
				banAndSpend(t, n)
				_, err := n.Pause(t.Context(), policy.Request{Policy: "provider", Key: "k"}, time.Hour)
				testkit.Must(t, err)
				plain := counterKey(n, 1)
				runOp(t, n, plain, keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 7, Expiry: keyspace.Expiry{When: keyspace.ExpireAfter, Millis: 3_600_000}})
				time.Sleep(untilCheckpoint)

				// The second crash comes before any node has written a checkpoint, and the third after.
				names := killAll(c)
				for _, name := range names {
					c.Restart(name)
				}
				for range 2 {
					restartInTurn(c, killAll(c)...)
					n = c.Node("n1")
					wantBansAndCounts(t, n, false)
					if d, err := n.Peek(t.Context(), "provider", "k"); err != nil || d.Allowed {
						t.Errorf("the pause has ended: %+v, %v", d, err)
					}
					wantCount(t, c, plain, 7)
				}
			})
		})
	}
}

func TestCrashSoonAfterAnOrderlyRestartKeepsBans(t *testing.T) {
	t.Parallel()
	testcluster.RunWith(t, 1, withBansAndDailyLimits(), func(t *testing.T, c *testcluster.Cluster) {
		banAndSpend(t, c.Node("n1"))
		c.Stop("n1")
		c.Restart("n1")
		c.Kill("n1")
		wantBansAndCounts(t, c.Restart("n1"), false)
	})
}

// A deploy moves every partition. The nodes that get them do not wait for the usual interval to save them.
func TestCrashSoonAfterADeployKeepsBans(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.RunWith(t, 3, withBansAndDailyLimits(), func(t *testing.T, c *testcluster.Cluster) {
		banAndSpend(t, c.Node("n1"))
		time.Sleep(untilCheckpoint)
		for _, name := range []string{"n1", "n2", "n3"} {
			c.Stop(name)
			restartInTurn(c, name)
		}
		restartInTurn(c, killAll(c)...)
		wantBansAndCounts(t, c.Node("n1"), false)
	})
}

// In each case, the last node returns with a checkpoint from before the resets.
func TestCheckpointUndoesNoReset(t *testing.T) {
	t.Parallel()
	type story struct {
		size int
		slow bool
		play func(t *testing.T, c *testcluster.Cluster)
	}
	for name, s := range map[string]story{
		"one crashes": {3, false, func(t *testing.T, c *testcluster.Cluster) {
			c.Kill("n3")
			time.Sleep(2 * time.Second)
			resetEvenKeys(t, c.Node("n1"))
			restartInTurn(c, "n3")
		}},
		"all crash, and one is late": {3, false, func(t *testing.T, c *testcluster.Cluster) {
			killAll(c)
			restartInTurn(c, "n1", "n2")
			resetEvenKeys(t, c.Node("n1"))
			restartInTurn(c, "n3")
		}},
		"one crashes, and later the others": {3, true, func(t *testing.T, c *testcluster.Cluster) {
			c.Kill("n3")
			time.Sleep(2 * time.Second)
			resetEvenKeys(t, c.Node("n1"))
			time.Sleep(untilCheckpoint)
			killAll(c)
			c.Restart("n3")
			time.Sleep(20 * time.Second) // it counts by itself meanwhile
			restartInTurn(c, "n1", "n2")
		}},
		"one crashes, and the others restart in order": {3, true, func(t *testing.T, c *testcluster.Cluster) {
			c.Kill("n3")
			time.Sleep(2 * time.Second)
			resetEvenKeys(t, c.Node("n1"))
			c.Stop("n1")
			c.Stop("n2")
			restartInTurn(c, "n1", "n3", "n2")
		}},
		"the only copies are late": {5, true, func(t *testing.T, c *testcluster.Cluster) {
			killAll(c)
			restartInTurn(c, "n1", "n2", "n3")
			resetEvenKeys(t, c.Node("n1"))
			restartInTurn(c, "n4", "n5")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if s.slow {
				testkit.FullOnly(t)
			}
			t.Parallel()
			testcluster.RunWith(t, s.size, withBansAndDailyLimits(), func(t *testing.T, c *testcluster.Cluster) {
				banAndSpend(t, c.Node("n1"))
				time.Sleep(untilCheckpoint)
				s.play(t, c)
				for _, n := range c.Nodes() {
					wantBansAndCounts(t, n, true)
				}
			})
		})
	}
}

func TestShareIsChargedOnceAfterARestartInASplit(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, end := range map[string]func(c *testcluster.Cluster){
		"stop":  func(c *testcluster.Cluster) { c.Stop("n3") },
		"crash": func(c *testcluster.Cluster) { time.Sleep(3 * time.Second); c.Kill("n3") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testcluster.RunWith(t, 3, withBansAndDailyLimits(), func(t *testing.T, c *testcluster.Cluster) {
				plain := counterKey(c.Node("n1"), 1)
				add := keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 7, Expiry: keyspace.Expiry{When: keyspace.ExpireAfter, Millis: 3_600_000}}
				c.Cut([]string{"n3"}, []string{"n1", "n2"})
				time.Sleep(2 * time.Second)
				var calls sync.WaitGroup
				for i := range savedKeys {
					calls.Go(func() {
						d, err := c.Node("n3").AllowN(t.Context(), "daily", fmt.Sprint(i), 10)
						if err != nil || !d.Allowed || d.Source != limiter.SourceShare {
							t.Errorf("in the split: %+v, %v; want it admitted from a share", d, err)
						}
						spendUnits(t, c.Node("n1").Node, "daily", fmt.Sprint(i), 20)
					})
				}
				calls.Wait()
				runOp(t, c.Node("n3"), plain, add)
				runOp(t, c.Node("n1"), plain, add)

				end(c)
				c.Restart("n3")
				c.Heal()
				for range 2 { // the second restart finds nothing left to charge
					time.Sleep(12 * time.Second)
					for i := range savedKeys {
						wantUnits(t, c.Node("n1").Node, "daily", fmt.Sprint(i), 60)
					}
					wantCount(t, c, plain, 14)
					c.Restart("n3")
				}
			})
		})
	}
}

// After about 15 s, a node that is cut off counts whole limits by itself.
func TestCountsOfALongSplitSurviveARestart(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, end := range map[string]func(c *testcluster.Cluster){
		"stop": func(c *testcluster.Cluster) {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second) // as the daemon does
			defer cancel()
			_ = c.Node("n3").Close(ctx) // it cannot hand anything off
			c.Kill("n3")
		},
		"crash": func(c *testcluster.Cluster) { time.Sleep(untilCheckpoint); c.Kill("n3") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testcluster.RunWith(t, 3, withBansAndDailyLimits(), func(t *testing.T, c *testcluster.Cluster) {
				c.Cut([]string{"n3"}, []string{"n1", "n2"})
				time.Sleep(20 * time.Second)
				banAndSpend(t, c.Node("n3")) // which is more than a share
				end(c)
				c.Restart("n3")
				c.Heal()
				time.Sleep(12 * time.Second)
				wantBansAndCounts(t, c.Node("n1"), false)
			})
		})
	}
}
