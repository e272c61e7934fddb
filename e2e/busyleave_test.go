package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/fulltest"
)

func TestBusyRestartGivesNoEvictionAdvice(t *testing.T) {
	fulltest.Only(t)
	for _, disks := range []bool{false, true} {
		t.Run(fmt.Sprint("disks=", disks), func(t *testing.T) {
			c := newTrial(t, trialOptions{size: 3, disks: disks})
			c.kill(c.nodes[1])
			c.nodes[0].eventually("mark n2 as down", func() bool { return strings.Contains(c.nodes[0].said(), "member is down") })
			n := c.launch("n2")
			var readiness strings.Builder
			n.eventually("join", func() bool {
				readiness.Write(n.get("/readyz"))
				return strings.Contains(n.said(), "\nready") && agreed(c.nodes)
			})
			for _, unwanted := range []string{"members evict", "member evicted", "member is down"} {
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
