package faults

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// cpuTime returns the user and system time that the running nodes have used.
func (c *trial) cpuTime() (total time.Duration) {
	c.T.Helper()
	for _, n := range c.Nodes {
		total += cpuTimeOf(n)
	}
	return total
}

func cpuTimeOf(n *harness.Node) (total time.Duration) {
	n.T.Helper()
	const tick = 10 * time.Millisecond // USER_HZ is 100
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.Cmd.Process.Pid))
	if err != nil {
		n.T.Fatal(err)
	}
	_, afterName, _ := strings.Cut(string(stat), ") ")
	for _, field := range strings.Fields(afterName)[11:13] { // utime and stime
		ticks, err := strconv.Atoi(field)
		if err != nil {
			n.T.Fatal(err)
		}
		total += time.Duration(ticks) * tick
	}
	return total
}

// cores returns how many cores the running nodes use together during wait.
func (c *trial) cores(wait func()) float64 {
	c.T.Helper()
	before := c.cpuTime()
	began := time.Now()
	wait()
	return float64(c.cpuTime()-before) / float64(time.Since(began))
}

// The nodes have disks, so that the dead one stays a member.
func TestAcceptanceIdleCPUWithDeadNode(t *testing.T) {
	harness.Long(t)
	runTrial(t, harness.ClusterOptions{Size: 10, Disks: true}, func(c *trial) {
		perNode := func() float64 {
			return c.cores(func() { time.Sleep(15 * time.Second) }) / float64(len(c.Nodes))
		}
		before := perNode()
		c.Kill(c.Nodes[9])
		time.Sleep(3 * time.Second)
		after := perNode()
		c.Require(after <= 1.5*before, "a dead node multiplies a node's idle CPU by %.1f (%.3f to %.3f cores), want at most 1.5", after/before, before, after)
	})
}

// The requirement is for a machine with two cores.
func TestAcceptance20NodesStartTogether(t *testing.T) {
	harness.Long(t)
	runTrial(t, harness.ClusterOptions{}, func(c *trial) {
		began := time.Now()
		for range 20 {
			c.Launch(c.freshName())
		}
		t.Logf("all were listening after %v", time.Since(began).Round(time.Millisecond))
		time.Sleep(30*time.Second - time.Since(began))
		warnings := func() (count int) {
			for _, n := range c.Nodes {
				count += strings.Count(n.Output(), "WARN") + strings.Count(n.Output(), "ERROR")
			}
			return count
		}
		before := warnings()
		unstable := 0
		const looks = 10
		used := c.cores(func() {
			for range looks {
				if !harness.Agreed(c.Nodes) {
					unstable++
				}
				time.Sleep(2 * time.Second)
			}
		})
		c.Require(unstable == 0, "after 30 s, nodes disagreed or missed a peer in %d of %d samples, want 0", unstable, looks)
		logged := warnings() - before
		c.Require(logged == 0, "they logged %d warnings meanwhile, want 0", logged)
		c.Require(used < 0.5, "they used %.2f cores in all, want under 0.5", used)
	})
}
