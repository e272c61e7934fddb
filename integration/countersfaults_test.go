package integration

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

var counterSeeds = flag.Uint64("counter-seeds", 6, "how many seeds TestCountersUnderFaults plays")

// After any one fault, a counter is too high by at most the increments that were not answered in
// time, too low by at most those of the fault's first moments, and has its expiry.
func TestCountersUnderFaults(t *testing.T) {
	t.Parallel()
	const (
		keys     = 6
		interval = 50 * time.Millisecond
		lasts    = 2 * time.Second
		// unnoticed is how long an owner that is cut off goes on counting.
		unnoticed = 350 * time.Millisecond
	)
	faults := []func(c *testcluster.Cluster){
		func(c *testcluster.Cluster) { c.Kill("n3"); time.Sleep(lasts); c.Restart("n3") },
		func(c *testcluster.Cluster) { c.Pause("n3"); time.Sleep(lasts); c.Resume("n3") },
		func(c *testcluster.Cluster) { c.Cut([]string{"n1"}, []string{"n2", "n3"}); time.Sleep(lasts); c.Heal() },
		func(c *testcluster.Cluster) { c.Cut([]string{"n1"}, []string{"n3"}); time.Sleep(lasts); c.Heal() },
		func(c *testcluster.Cluster) {
			c.CutOneWay([]string{"n3"}, []string{"n1", "n2"})
			time.Sleep(lasts)
			c.Heal()
		},
		func(c *testcluster.Cluster) { c.Stall("n3", 120*time.Millisecond) },
	}
	for seed := range testkit.Pick(t, 1, *counterSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			testcluster.RunWith(t, 3, testcluster.Options{Seed: seed}, func(t *testing.T, c *testcluster.Cluster) {
				random := rand.New(rand.NewPCG(seed, 1))
				callers := []*testcluster.Node{c.Node("n1"), c.Node("n2")}
				c.Delay(time.Millisecond, time.Millisecond)
				var (
					timer       callTimer
					load        sync.WaitGroup
					total, late [keys]int64
				)
				for k := range keys {
					load.Go(func() {
						for end := time.Now().Add(3 * lasts); time.Now().Before(end); time.Sleep(interval) {
							n := callers[total[k]%2]
							began := time.Now()
							classic(t, n, counterKey(n, k))
							timer.record(began)
							total[k]++
							if time.Since(began) >= 50*time.Millisecond {
								late[k]++
							}
						}
					})
				}
				time.Sleep(time.Duration(random.Int64N(int64(time.Second))))
				faults[seed%uint64(len(faults))](c)
				load.Wait()
				timer.wantDelay(t, 10*time.Millisecond)
				time.Sleep(12 * time.Second)
				for k := range keys {
					got := runOp(t, callers[0], counterKey(callers[0], k), opGet).Result
					if got.Value > total[k]+late[k] || got.Value < total[k]-late[k]-int64(unnoticed/interval) || got.TTL <= 0 {
						t.Errorf("key %d: %+v after %d increments, %d of them late", k, got, total[k], late[k])
					}
				}
			})
		})
	}
}
