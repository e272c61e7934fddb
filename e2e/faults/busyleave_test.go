package faults

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/policy"
)

// At a load average of 15, five of seven nodes get SIGTERM at once. The other two have whole
// limits and every count.
func TestBusyScaleDown(t *testing.T) {
	harness.Busy(t)
	for _, disks := range []bool{false, true} {
		t.Run(fmt.Sprint("disks=", disks), func(t *testing.T) {
			policies := []policy.Policy{acceptance.Daily}
			if disks {
				policies = append(policies, acceptance.Quota)
			}
			c := newTrial(t, harness.ClusterOptions{Size: 7, Disks: disks})
			used := make(map[string][]string)
			for _, p := range policies {
				used[p.Name] = c.Spend(p, 100, acceptance.Used)
			}
			stop := burnCPU(t, 15)
			time.Sleep(2 * time.Second) // the lease adapts to the load
			leaving := c.Nodes[:5]
			began := time.Now()
			c.Nodes = c.Nodes[5:]
			for _, n := range leaving {
				n.Signal(syscall.SIGTERM)
			}
			for _, n := range leaving {
				if code := n.Wait(); code != 0 || strings.Contains(n.Output(), "handoff is incomplete") {
					t.Errorf("%s exited with %d:\n%s", n.Name, code, n.Output())
				}
			}
			t.Logf("the last node exited after %v", time.Since(began).Round(time.Millisecond))
			stop()
			c.RequireWhole(0, "scaling down")
			for _, p := range policies {
				c.RequireCounts(p, used[p.Name], acceptance.Used, "after scaling down")
			}
		})
	}
}

func TestBusyRestartGivesNoEvictionAdvice(t *testing.T) {
	harness.Busy(t)
	for _, disks := range []bool{false, true} {
		t.Run(fmt.Sprint("disks=", disks), func(t *testing.T) {
			c := newTrial(t, harness.ClusterOptions{Size: 3, Disks: disks})
			c.Kill(c.Nodes[1])
			notice := "member exited"
			if disks {
				notice = "member is down"
			}
			c.Nodes[0].Eventually("log: "+notice, func() bool { return strings.Contains(c.Nodes[0].Output(), notice) })
			n := c.Launch("n2")
			var readiness strings.Builder
			n.Eventually("join", func() bool {
				readiness.Write(n.Get("/readyz"))
				return strings.Contains(n.Output(), "\nready") && harness.Agreed(c.Nodes)
			})
			c.requireServes("daily")
			for _, unwanted := range []string{"members evict", "member evicted", "member returned without", "member is down"} {
				for line := range strings.Lines(n.Output() + readiness.String()) {
					if strings.Contains(line, unwanted) {
						t.Errorf("the restarted node says %q", line)
						break
					}
				}
			}
		})
	}
}
