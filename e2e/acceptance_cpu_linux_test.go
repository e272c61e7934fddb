package e2e

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// cpuTime returns the user and system time that the running nodes have used.
func (c *trial) cpuTime() (total time.Duration) {
	c.t.Helper()
	const tick = 10 * time.Millisecond // USER_HZ is 100
	for _, n := range c.nodes {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.cmd.Process.Pid))
		if err != nil {
			c.t.Fatal(err)
		}
		_, afterName, _ := strings.Cut(string(stat), ") ")
		for _, field := range strings.Fields(afterName)[11:13] { // utime and stime
			ticks, err := strconv.Atoi(field)
			if err != nil {
				c.t.Fatal(err)
			}
			total += time.Duration(ticks) * tick
		}
	}
	return total
}

// cores returns how many cores the running nodes use together during wait.
func (c *trial) cores(wait func()) float64 {
	c.t.Helper()
	before := c.cpuTime()
	began := time.Now()
	wait()
	return float64(c.cpuTime()-before) / float64(time.Since(began))
}

// The nodes have disks, so that the dead one stays a member.
func TestAcceptanceIdleCPUWithDeadNode(t *testing.T) {
	long(t)
	runTrial(t, trialOptions{size: 10, disks: true}, func(c *trial) {
		perNode := func() float64 {
			return c.cores(func() { time.Sleep(15 * time.Second) }) / float64(len(c.nodes))
		}
		before := perNode()
		c.kill(c.nodes[9])
		time.Sleep(3 * time.Second)
		after := perNode()
		c.require(after <= 1.5*before, "a dead node multiplies a node's idle CPU by %.1f (%.3f to %.3f cores), want at most 1.5", after/before, before, after)
	})
}

// The requirement is for a machine with two cores.
func TestAcceptance20NodesStartTogether(t *testing.T) {
	long(t)
	runTrial(t, trialOptions{}, func(c *trial) {
		began := time.Now()
		for range 20 {
			c.launch(c.freshName())
		}
		t.Logf("all were listening after %v", time.Since(began).Round(time.Millisecond))
		time.Sleep(30*time.Second - time.Since(began))
		warnings := func() (count int) {
			for _, n := range c.nodes {
				count += strings.Count(n.said(), "WARN") + strings.Count(n.said(), "ERROR")
			}
			return count
		}
		before := warnings()
		unstable := 0
		const looks = 10
		used := c.cores(func() {
			for range looks {
				if !agreed(c.nodes) {
					unstable++
				}
				time.Sleep(2 * time.Second)
			}
		})
		c.require(unstable == 0, "after 30 s, nodes disagreed or missed a peer in %d of %d samples, want 0", unstable, looks)
		logged := warnings() - before
		c.require(logged == 0, "they logged %d warnings meanwhile, want 0", logged)
		c.require(used < 0.5, "they used %.2f cores in all, want under 0.5", used)
	})
}
