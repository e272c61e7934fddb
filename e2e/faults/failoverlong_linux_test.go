package faults

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// failover is what the callers of one node saw after their keys' owner failed.
type failover struct {
	longestWait time.Duration
	decidedIn   time.Duration // from the failure to the first decision of another node; 0: none came
}

// failoverFault is how an owner fails, and how many of the others are overloaded meanwhile.
type failoverFault struct {
	name       string
	signal     syscall.Signal
	overloaded int
}

var failoverFaults = []failoverFault{
	{"hung", harness.SigStop, 0},
	{"killed", syscall.SIGKILL, 0},
	{"hung-spike", harness.SigStop, 1},
	{"hung-spikes", harness.SigStop, 2},
}

const failoverPolicies = busyPolicies + `  - name: browse
    limits: [{algorithm: fixed_window, rate: 1M/min}]
`

// TestLongFailover stops or kills one of three owners, and prints how long callers wait and
// when another node decides its keys. It fails only if none does.
func TestLongFailover(t *testing.T) {
	harness.Long(t)
	const rounds = 15 // the phase of the heartbeats moves a round by up to 50 ms
	results := make(map[string][]failover)
	for _, fault := range failoverFaults {
		for range rounds {
			t.Run(fault.name, func(t *testing.T) {
				for asker, f := range measureFailover(t, fault) {
					if f.decidedIn == 0 {
						t.Errorf("%s: no other node decided", asker)
						continue
					}
					row := fmt.Sprintf("%-12s %s", fault.name, asker)
					results[row] = append(results[row], f)
				}
			})
		}
	}
	fmt.Printf("median and maximum of %d rounds, in ms\nowner        asker   policy  longest wait  another decides\n", rounds)
	for _, row := range slices.Sorted(maps.Keys(results)) {
		var waits, decided []int64
		for _, f := range results[row] {
			waits = append(waits, f.longestWait.Milliseconds())
			decided = append(decided, f.decidedIn.Milliseconds())
		}
		slices.Sort(waits)
		slices.Sort(decided)
		fmt.Printf("%s %6d %6d %9d %6d\n", row, waits[len(waits)/2], slices.Max(waits), decided[len(decided)/2], slices.Max(decided))
	}
}

// measureFailover signals an owner. Another owner and a client then check its keys every
// 10 ms. The results are by the asker's role and the policy.
func measureFailover(t *testing.T, fault failoverFault) map[string]failover {
	const interval, calls = 10 * time.Millisecond, 300
	c := newTrial(t, harness.ClusterOptions{Size: 3, Disks: true, Config: failoverPolicies})
	victim := c.Nodes[2]
	s := c.SetupOf("client")
	s.Env = []string{"MURMURATE_CLUSTER_ROLE=client"}
	askers := map[string]*harness.Node{"owner": c.Nodes[0], "client": harness.Start(t, s)}
	askers["client"].AwaitReady()
	keys := make(map[string][]string)
	for _, policy := range []string{"api", "quota"} {
		keys[policy] = c.keysOwnedBy(victim, policy, 20)
		for _, n := range askers {
			n.Eventually("reach the owner", func() bool { return c.take(n, policy, keys[policy][0], 1).Source == "owner" })
		}
	}
	time.Sleep(time.Second) // for the client's join to settle
	if fault.overloaded > 0 {
		s := startSpike(c.Nodes[2-fault.overloaded:2], 3000, randomChecks("browse", 1000))
		defer s.finish()
		time.Sleep(3 * time.Second) // for the lease to adapt
	}

	var mu sync.Mutex
	var running sync.WaitGroup
	results := make(map[string]failover)
	victim.Signal(fault.signal)
	failed := time.Now()
	time.Sleep(interval)
	harness.Load{Interval: interval, Calls: calls}.Run(func(i int) {
		for role, n := range askers {
			for policy, owned := range keys {
				running.Go(func() {
					a := c.take(n, policy, owned[i%len(owned)], 1)
					mu.Lock()
					defer mu.Unlock()
					row := fmt.Sprintf("%-7s %-6s", role, policy)
					f := results[row]
					f.longestWait = max(f.longestWait, a.Elapsed)
					if f.decidedIn == 0 && (a.Source == "standby" || a.Source == "owner") {
						f.decidedIn = time.Since(failed)
					}
					results[row] = f
				})
			}
		}
	})
	running.Wait()
	return results
}
