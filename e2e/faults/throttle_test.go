package faults

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

var throttleSeed = flag.Uint64("throttle-seed", 0, "seed of the stops of throttled nodes; 0 picks one")

// throttle stops each node for 60 to 80 ms of every 100 ms, as a tight CPU limit does,
// until stop is called or the test ends. Each node has its own phase. The test fails unless
// callers of each node had to wait.
func throttle(t *testing.T, nodes ...*harness.Node) (stop func()) {
	t.Helper()
	return throttleWithSeed(t, cmp.Or(*throttleSeed, 1+rand.Uint64N(1e9)), nodes...)
}

func throttleWithSeed(t *testing.T, seed uint64, nodes ...*harness.Node) (stop func()) {
	t.Helper()
	const period, least, most = 100 * time.Millisecond, 60 * time.Millisecond, 80 * time.Millisecond
	stopped := make(chan struct{})
	longest := make([]time.Duration, len(nodes))
	var running sync.WaitGroup
	for i, n := range nodes {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		upTo := func(d time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(d))) }
		running.Go(func() {
			if !delaysCallers(n, least/2, stopped) {
				t.Errorf("throttling had no effect: %s kept no caller waiting for %v", n.Name, least/2)
			}
		})
		running.Go(func() {
			for runs := upTo(period); ; {
				select {
				case <-stopped:
					return
				case <-time.After(runs):
				}
				pause := least + upTo(most-least)
				began := time.Now()
				_ = n.Cmd.Process.Signal(harness.SigStop) // fails only if the node has ended
				time.Sleep(pause)
				_ = n.Cmd.Process.Signal(harness.SigCont)
				runs = period - pause
				longest[i] = max(longest[i], time.Since(began))
			}
		})
	}
	stop = sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
		// A stop far above 80 ms means that the test itself was short of CPU.
		t.Logf("throttled with seed %d; the longest stop took %v", seed, slices.Max(longest).Round(time.Millisecond))
	})
	t.Cleanup(stop)
	return stop
}

// delaysCallers calls n until an answer takes at least the given time, or stopped is closed. It
// reports whether one did.
func delaysCallers(n *harness.Node, least time.Duration, stopped <-chan struct{}) bool {
	for {
		select {
		case <-stopped:
			return false
		case <-time.After(10 * time.Millisecond):
		}
		began := time.Now()
		resp, err := harness.Client.Get("http://" + n.HTTP + "/healthz")
		if err != nil {
			continue
		}
		_ = resp.Body.Close()
		if time.Since(began) >= least {
			return true
		}
	}
}
