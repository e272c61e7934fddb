package faults

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

const (
	sharedQuota = `policies: [{name: quota, on_unreachable: share, limits: [{algorithm: quota, rate: 100/year}]}]`
	strictQuota = `policies: [{name: quota, limits: [{algorithm: quota, rate: 100/year}]}]`
)

// Of two nodes, the first by name dies or falls silent.
func TestBusyTwoNodesShare(t *testing.T) {
	harness.Busy(t)
	t.Parallel()
	t.Run("dies", func(t *testing.T) {
		c, g := twoNodesWithUsage(t)
		second := c.Nodes[1]
		c.Kill(c.Nodes[0])
		time.Sleep(50 * time.Millisecond) // a call in flight to a crashed owner may count twice
		g.takeEach(c, second, 30, 30)
		c.Kill(second)
		second = c.Launch("n2")
		g.takeEach(c, second, 30, 20)
		c.Launch("n1")
		c.Agree()
		c.requireCharged(g)
	})
	t.Run("falls silent", func(t *testing.T) {
		c, g := twoNodesWithUsage(t)
		c.Nodes[0].Signal(harness.SigStop)
		time.Sleep(time.Second)
		g.takeEach(c, c.Nodes[1], 60, 50)
		c.Nodes[0].Signal(harness.SigCont)
		c.Agree()
		c.requireCharged(g)
	})
	t.Run("warning without share", func(t *testing.T) {
		c := newTrial(t, harness.ClusterOptions{Size: 2, Disks: true, Config: strictQuota})
		time.Sleep(13 * time.Second)
		for _, n := range c.Nodes {
			n.Eventually("the warning", func() bool { return strings.Contains(n.Output(), "two owners cannot survive the loss of the first") })
		}
		c.Kill(c.Nodes[0])
		time.Sleep(time.Second)
		if a := c.take(c.Nodes[0], "quota", "k", 1); a.Status != http.StatusServiceUnavailable {
			t.Errorf("got status %d, want 503", a.Status)
		}
		c.Launch("n1")
		c.requireServes("quota")
	})
}

// twoNodesWithUsage returns two nodes, and keys of both that have used 10 of their 100 units.
func twoNodesWithUsage(t *testing.T) (*trial, *callers) {
	c := newTrial(t, harness.ClusterOptions{Size: 2, Disks: true, Config: sharedQuota})
	g := c.callers("quota", "quota", 100, 2, 0)
	g.takeEach(c, c.Nodes[1], 10, 10)
	return c, g
}

// takeEach makes calls for each key at a node, and requires that want of them pass and none fails.
func (g *callers) takeEach(c *trial, n *harness.Node, calls, want int) {
	c.T.Helper()
	for _, key := range g.keys {
		var v acceptance.Tally
		for range calls {
			a := c.take(n, g.policy, key, 1)
			v.Count(answerOf(a))
			g.record(key, a)
		}
		c.Require(v.Admitted == want && v.Errors == 0, "%s: %+v, want %d admitted", key, v, want)
	}
}
