package faults

import (
	"fmt"
	"net/http"
	"os/exec"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

// onProcesses is an acceptance.Runner.
func onProcesses(t *testing.T, s acceptance.Setup, test func(c *acceptance.Trial)) {
	t.Helper()
	o := harness.ClusterOptions{Size: s.Size, Disks: s.Disks, Config: trialConfig(s.Disks)}
	if s.Deadline != 0 {
		o.Config += fmt.Sprintf("cluster: {deadline: %v}\n", s.Deadline)
	}
	if s.ClockOffset != 0 {
		skewed := skewedProgram(t, s.ClockOffset)
		o.Each = func(node *harness.Setup) {
			if node.Name == acceptance.Skewed {
				node.Program = skewed
			}
		}
	}
	runTrial(t, o, func(c *trial) {
		c.clockOffset = s.ClockOffset
		test(c.Trial)
		for _, p := range s.Policies {
			c.requireServes(p.Name)
		}
	})
}

// processCluster implements acceptance.Cluster.
type processCluster struct {
	*harness.Cluster
	trial *trial
}

func (c processCluster) Running() (names []string) {
	for _, n := range c.Nodes {
		names = append(names, n.Name)
	}
	return names
}

func (c processCluster) Node(name string) acceptance.Node {
	return processNode{c.trial, c.Cluster.Node(name)}
}

func (c processCluster) FreshName() string        { return c.trial.freshName() }
func (c processCluster) Start(name string)        { c.Cluster.Start(name) }
func (c processCluster) Launch(name string)       { c.Cluster.Launch(name) }
func (c processCluster) Stop(name string)         { c.Cluster.Stop(c.Cluster.Node(name)) }
func (c processCluster) MoveDisk(from, to string) { c.Rename(from, to) }

func (c processCluster) StartSkewed() {
	n := c.Cluster.Start(acceptance.Skewed)
	offset := c.trial.clockOffset
	date, err := http.ParseTime(c.trial.take(n, "login", "k", 1).Header.Get("Date"))
	if err != nil || (time.Until(date)-offset).Abs() > time.Minute {
		c.T.Fatalf("the node's clock is not off by %v: it says %v (%v)", offset, date, err)
	}
}

func (c processCluster) Kill(names ...string) {
	var nodes []*harness.Node
	for _, name := range names {
		nodes = append(nodes, c.Cluster.Node(name))
	}
	c.Cluster.Kill(nodes...)
}

func (c processCluster) Stall(name string, d time.Duration) {
	n := c.Cluster.Node(name)
	n.Signal(harness.SigStop)
	time.AfterFunc(d, func() { _ = n.Cmd.Process.Signal(harness.SigCont) })
}

func (c processCluster) Throttle(name string) (stop func()) {
	return throttle(c.T, c.Cluster.Node(name))
}

// Pace makes one call after the other if over is 0, because all at once would be an overload.
func (processCluster) Pace(n int, over time.Duration, call func(i int)) {
	if over == 0 {
		harness.InParallel(n, 1, call)
		return
	}
	harness.Load{Calls: n, Interval: over / time.Duration(n)}.Run(call)
}

// processNode implements acceptance.Node.
type processNode struct {
	trial *trial
	*harness.Node
}

func (n processNode) Check(policy, key string, cost int64) acceptance.Answer {
	return answerOf(n.trial.take(n.Node, policy, key, int(cost)))
}

func answerOf(a harness.Answer) acceptance.Answer {
	return acceptance.Answer{
		Allowed:   a.Allowed,
		Remaining: a.Remaining,
		Exact:     a.Exact(),
		Shared:    a.Source == "share",
		Failed:    a.Status >= 500 || a.Source == "fail_closed",
		Elapsed:   a.Elapsed,
	}
}

func (n processNode) Charge(policy, key string) (receipt string) {
	return n.Node.Check(fmt.Sprintf(`{"policy":%q,"key":%q,"receipt":true}`, policy, key)).Receipt
}

func (n processNode) Settle(receipt string, cost int64) error {
	status, got := n.Post("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":%d}`, receipt, cost))
	if status != http.StatusOK {
		return fmt.Errorf("status %d: %v", status, got["error"])
	}
	return nil
}

func (n processNode) Block(policy, key string, d time.Duration) {
	n.SetOverride(policy, key, fmt.Sprintf(`{"blocked":true,"expires_in":%q}`, d))
}

// Evict runs the operator's command.
func (n processNode) Evict(name string, force bool) {
	args := []string{"members", "evict", "--server", "http://" + n.HTTP, name}
	if force {
		args = append(args, "--force")
	}
	if out, err := exec.Command(harness.Program(n.T), args...).CombinedOutput(); err != nil {
		n.T.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func (n processNode) OwnerOf(policy, key string) string {
	return n.StatusOf("?policy=" + policy + "&key=" + key).Owner
}

func (n processNode) Readiness() string { return string(n.Get("/readyz")) }
