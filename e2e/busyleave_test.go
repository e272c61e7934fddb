package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
)

// At a load average of 15, five of seven nodes get SIGTERM at once. The other two have whole
// limits and every count.
func TestBusyScaleDown(t *testing.T) {
	busy(t)
	for _, disks := range []bool{false, true} {
		t.Run(fmt.Sprint("disks=", disks), func(t *testing.T) {
			policies := []string{"daily"}
			if disks {
				policies = append(policies, "quota")
			}
			c := newTrial(t, trialOptions{size: 7, disks: disks})
			used := make(map[string][]string)
			for _, policy := range policies {
				used[policy] = c.spend(policy, 100, trialUsed)
			}
			stop := burnCPU(t, 15)
			time.Sleep(2 * time.Second) // the lease adapts to the load
			leaving := c.nodes[:5]
			began := time.Now()
			c.nodes = c.nodes[5:]
			for _, n := range leaving {
				n.signal(syscall.SIGTERM)
			}
			for _, n := range leaving {
				if code := n.end(); code != 0 || strings.Contains(n.said(), "handoff is incomplete") {
					t.Errorf("%s exited with %d:\n%s", n.name, code, n.said())
				}
			}
			t.Logf("the last node exited after %v", time.Since(began).Round(time.Millisecond))
			stop()
			c.requireWhole("after scaling down")
			for _, policy := range policies {
				c.requireCounts(policy, used[policy], "after scaling down")
			}
		})
	}
}

func TestBusyRestartGivesNoEvictionAdvice(t *testing.T) {
	busy(t)
	for _, disks := range []bool{false, true} {
		t.Run(fmt.Sprint("disks=", disks), func(t *testing.T) {
			c := newTrial(t, trialOptions{size: 3, disks: disks})
			c.kill(c.nodes[1])
			notice := "member exited"
			if disks {
				notice = "member is down"
			}
			c.nodes[0].eventually("log: "+notice, func() bool { return strings.Contains(c.nodes[0].said(), notice) })
			n := c.launch("n2")
			var readiness strings.Builder
			n.eventually("join", func() bool {
				readiness.Write(n.get("/readyz"))
				return strings.Contains(n.said(), "\nready") && agreed(c.nodes)
			})
			c.requireServes("daily")
			for _, unwanted := range []string{"members evict", "member evicted", "member returned without", "member is down"} {
				for line := range strings.Lines(n.said() + readiness.String()) {
					if strings.Contains(line, unwanted) {
						t.Errorf("the restarted node says %q", line)
						break
					}
				}
			}
		})
	}
}
