package e2e

import (
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
)

// burnCPU runs busy loops until stop is called or the test ends: enough for the given
// load average on two cores, and proportionally more on a larger machine. A test that
// calls it must not be parallel.
func burnCPU(t *testing.T, load int) (stop func()) {
	t.Helper()
	var burners []*exec.Cmd
	stop = sync.OnceFunc(func() {
		for _, b := range burners {
			_ = b.Process.Kill()
		}
		for _, b := range burners {
			_ = b.Wait() // reports the kill
			if b.ProcessState.Exited() {
				t.Errorf("a busy loop ended early: %v", b.ProcessState)
			}
		}
	})
	t.Cleanup(stop)
	for range load * runtime.NumCPU() / 2 {
		// The loop also ends if the test process is killed.
		b := exec.Command("sh", "-c", "while kill -0 $PPID; do :; done")
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
		burners = append(burners, b)
	}
	return stop
}

// At a load average of 13, no quota check of 40 callers fails.
func TestBusyQuotasUnderLoad(t *testing.T) {
	busy(t)
	c := newTrial(t, trialOptions{size: 3, disks: true, config: busyPolicies})
	g := &callers{name: "quota", policy: "quota", limit: 100, keys: c.freshKeys(40)}
	stop := burnCPU(t, 13)
	end := time.Now().Add(8 * time.Second)
	inParallel(len(g.keys), len(g.keys), func(caller int) {
		for i := 0; i == 0 || time.Now().Before(end); i++ {
			// A new key every 120 calls keeps most checks writing to disk.
			key := fmt.Sprint(g.keys[caller], "-", i/120)
			g.record(key, c.take(c.nodes[(caller+i)%len(c.nodes)], g.policy, key, 1))
		}
	})
	stop()
	t.Log(g)
	g.requireExact(t)
	c.requireCharged(g)
}

// At a load average of 9, every node is replaced by one with a new name and an empty disk.
// No first call of a quota or a conserve limit is refused.
func TestBusyRollingDeploy(t *testing.T) {
	busy(t)
	c := newTrial(t, trialOptions{size: 3, disks: true, config: busyPolicies})
	stop := burnCPU(t, 9)
	loads := make(map[string]*traffic)
	for _, policy := range []string{"quota", "conserve"} {
		loads[policy] = &traffic{perSecond: 100, keys: numbered(20_000), body: `{"policy":"` + policy + `","key":%q}`}
		loads[policy].start(t, c.nodes...)
	}
	for _, old := range slices.Clone(c.nodes) {
		n := c.begin(c.freshName())
		for _, load := range loads {
			load.add(n)
		}
		c.end(old)
		time.Sleep(time.Second) // also call between the steps
	}
	for policy, load := range loads {
		got := load.end()
		t.Logf("%s: %s", policy, got.report(100))
		if refused := got.checks() - got.admitted(); refused > 0 || got.checks() == 0 {
			t.Errorf("%s: %d of %d first calls were refused (%.0f%%), want 0; first errors: %v",
				policy, refused, got.checks(), percent(refused, got.checks()), got.failed[:min(len(got.failed), 3)])
		}
	}
	stop()
}
