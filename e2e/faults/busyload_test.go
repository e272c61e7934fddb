package faults

import (
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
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
	harness.Busy(t)
	c := newTrial(t, harness.ClusterOptions{Size: 3, Disks: true, Config: busyPolicies})
	g := &callers{name: "quota", policy: "quota", limit: 100, keys: c.FreshKeys(40)}
	stop := burnCPU(t, 13)
	end := time.Now().Add(8 * time.Second)
	harness.InParallel(len(g.keys), len(g.keys), func(caller int) {
		for i := 0; i == 0 || time.Now().Before(end); i++ {
			// A new key every 120 calls keeps most checks writing to disk.
			key := fmt.Sprint(g.keys[caller], "-", i/120)
			g.record(key, c.take(c.Nodes[(caller+i)%len(c.Nodes)], g.policy, key, 1))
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
	harness.Busy(t)
	c := newTrial(t, harness.ClusterOptions{Size: 3, Disks: true, Config: busyPolicies})
	stop := burnCPU(t, 9)
	loads := make(map[string]*harness.Traffic)
	for _, policy := range []string{"quota", "conserve"} {
		loads[policy] = &harness.Traffic{PerSecond: 100, Keys: harness.NumberedKeys(20_000), Body: `{"policy":"` + policy + `","key":%q}`}
		loads[policy].Start(t, c.Nodes...)
	}
	for _, old := range slices.Clone(c.Nodes) {
		n := c.Start(c.freshName())
		for _, load := range loads {
			load.Add(n)
		}
		c.Stop(old)
		time.Sleep(time.Second) // also call between the steps
	}
	for policy, load := range loads {
		got := load.Stop()
		t.Logf("%s: %s", policy, got.Report(100))
		if refused := got.Checks() - got.Admitted(); refused > 0 || got.Checks() == 0 {
			t.Errorf("%s: %d of %d first calls were refused (%.0f%%), want 0; first errors: %v",
				policy, refused, got.Checks(), acceptance.Percent(refused, got.Checks()), got.Failed[:min(len(got.Failed), 3)])
		}
	}
	stop()
}
