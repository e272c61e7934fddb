package integration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// footprint is what a node takes of what others could leave behind.
type footprint struct {
	goroutines, series, members int
	heap                        uint64 // bytes
}

func footprintOf(n *testcluster.Node, m *observe.Metrics) footprint {
	answer := httptest.NewRecorder()
	m.Handler().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/metrics", http.NoBody))
	series := 0
	for line := range strings.Lines(answer.Body.String()) {
		if strings.HasPrefix(line, "murmurate_") {
			series++
		}
	}
	var memory runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&memory)
	return footprint{runtime.NumGoroutine(), series, len(n.Members()), memory.HeapAlloc}
}

// Invariant I14 in design/cluster-runtime.md:
// Nodes that join and leave, each under a name of its own, leave nothing behind
// on the one that stays. E2E_CYCLES says how many; "e2e/long/run churn" has 1,000.
//
// The fault to prevent: joins and leaves left members, timers and series behind.
func TestChurnLeavesNothingBehind(t *testing.T) {
	testkit.FullOnly(t)
	if race.Enabled {
		t.Skip("whole clusters on virtual time")
	}
	cycles, err := strconv.Atoi(os.Getenv("E2E_CYCLES"))
	if err != nil {
		cycles = 20
	}
	metrics := observe.New(observe.Options{Policies: []string{"api"}})
	api := policy.Policy{Name: "api", Limits: []limiter.Limit{{Algorithm: limiter.TokenBucket, Count: 10, Period: time.Minute}}}
	options := testcluster.Options{Policies: []policy.Policy{api}, Observer: func(name string) murmurate.Observer {
		if name == "n1" {
			return metrics
		}
		return nil
	}}
	testcluster.RunWith(t, 1, options, func(t *testing.T, c *testcluster.Cluster) {
		stays := c.Node("n1")
		churn := func(from, to int) footprint {
			for i := from; i < to; i++ {
				name := fmt.Sprint("guest-", i)
				guest := c.Start(name, testcluster.NodeOptions{})
				testkit.Eventually(t, name+" to have its keys", func() bool { return guest.Readiness().Ready })
				for j := range 20 {
					for _, n := range []*testcluster.Node{stays, guest} {
						if _, err := n.Allow(t.Context(), "api", fmt.Sprint(name, " ", j)); err != nil {
							t.Fatal(err)
						}
					}
				}
				c.Stop(name)
				c.Forget(name)
			}
			time.Sleep(3 * time.Hour) // what is gone is remembered for an hour, lest it come back
			return footprintOf(stays, metrics)
		}
		for i := range 10_000 { // so that its table has grown to its size
			if _, err := stays.Allow(t.Context(), "api", fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
		first := 10 + cycles/5 // and that of its copies
		before := churn(0, first)
		after := churn(first, first+cycles)
		t.Logf("after %d cycles %+v, after %d more %+v", first, before, cycles, after)
		if after.goroutines > before.goroutines || after.series != before.series || after.members != 1 {
			t.Errorf("something is left behind")
		}
		// A node takes a megabyte. The table still grows to its size, and the network in
		// memory remembers every host.
		if grown := int(after.heap) - int(before.heap); grown > 600_000+cycles*1000 {
			t.Errorf("the heap has grown by %d bytes", grown)
		}
	})
}
