package faults

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// hashTime is the CPU time of one password hash.
const hashTime = 70 * time.Millisecond

var (
	// hashRounds is how many rounds take hashTime on this machine. The tests that use it are not parallel.
	hashRounds int
	// hashingUsers numbers the users who hash, so that each is new.
	hashingUsers atomic.Int64
)

// calibrateHash sets hashRounds once, at an idle instance. It measures CPU time, which does not
// depend on what else the machine runs.
func calibrateHash(n *harness.Node) {
	if hashRounds > 0 {
		return
	}
	const rounds = 2_000_000
	before := cpuTimeOf(n)
	if call := callApp(n, "/free", "calibration", rounds); !call.admitted() {
		n.T.Fatal(call)
	}
	used := cpuTimeOf(n) - before
	hashRounds = int(rounds * hashTime / used)
	n.T.Logf("a hash of %v has %d rounds", hashTime, hashRounds)
}

// startHashing keeps so many requests of new users in progress at each instance. They all begin at
// once. Stop waits for those in progress, and fails the test unless they have queued for the CPU.
func startHashing(t *testing.T, instances []*harness.Node, route string, callers int) (stop func() appCalls) {
	var seen callRecorder
	var loads []*harness.Generator
	for _, n := range instances {
		load := harness.Load{Callers: callers}.Start(t, func(int) {
			user := fmt.Sprint("hashing-", hashingUsers.Add(1))
			call := callApp(n, route, user, hashRounds)
			seen.add(call)
			if !call.admitted() {
				time.Sleep(time.Second) // quick retries would turn the load into a flood of checks
			}
		})
		loads = append(loads, load)
	}
	return func() appCalls {
		for _, load := range loads {
			load.Cancel()
		}
		for _, load := range loads {
			load.Stop()
		}
		for _, n := range instances {
			hashed := seen.calls.where(func(c appCall) bool { return c.instance == n && c.admitted() })
			if hashed.percentile(50) < 3*hashTime {
				t.Errorf("the load had no effect on %s: %v; want a p50 of at least %v", n.Name, hashed, 3*hashTime)
			}
		}
		return seen.calls
	}
}
