package acceptance_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// onVirtualTime is an acceptance.Runner.
func onVirtualTime(t *testing.T, s acceptance.Setup, test func(c *acceptance.Trial)) {
	t.Helper()
	measure(t, s.Size, testcluster.Options{Policies: s.Policies, Disks: s.Disks, Deadline: s.Deadline}, func(c *trial) {
		c.clockOffset = s.ClockOffset
		test(c.Trial)
	})
}

// virtualCluster implements acceptance.Cluster.
type virtualCluster struct {
	*testcluster.Cluster
	trial *trial
	disks map[string]string // the data directories of nodes that have ended, by name
}

func (c virtualCluster) Running() (names []string) {
	for _, n := range c.Nodes() {
		names = append(names, n.Name())
	}
	return names
}

func (c virtualCluster) Node(name string) acceptance.Node {
	return virtualNode{c.trial.t, c.Cluster.Node(name)}
}

func (c virtualCluster) Start(name string) {
	c.Cluster.Start(name, testcluster.NodeOptions{DataDir: c.disks[name]})
}

func (c virtualCluster) Launch(name string) { c.Start(name) }

func (c virtualCluster) StartSkewed() {
	c.trial.requireClockOffset(c.trial.clockOffset)
	c.Cluster.Start(acceptance.Skewed, testcluster.NodeOptions{ClockOffset: c.trial.clockOffset})
}

func (c virtualCluster) Stop(name string) {
	if !c.StopWithin(name, 10*time.Second) {
		c.trial.t.Errorf("%s did not stop cleanly", name)
	}
	c.keepOnlyDisk(name)
}

func (c virtualCluster) Kill(names ...string) {
	for _, name := range names {
		c.Cluster.Kill(name)
		c.keepOnlyDisk(name)
	}
}

// keepOnlyDisk frees the memory of a node that has ended, which adds up in a crash loop.
func (c virtualCluster) keepOnlyDisk(name string) {
	c.disks[name] = c.Cluster.Node(name).DataDir()
	c.Forget(name)
}

func (c virtualCluster) LoseDisk(name string) { delete(c.disks, name) }

func (c virtualCluster) MoveDisk(from, to string) {
	c.disks[to] = c.disks[from]
	delete(c.disks, from)
}

func (c virtualCluster) Throttle(name string) (stop func()) {
	c.Cluster.Throttle(name, 80*time.Millisecond, 100*time.Millisecond)
	return func() { c.Cluster.Throttle(name, 0, 0) }
}

// Pace makes all calls at once if over is 0, because they take no virtual time.
func (virtualCluster) Pace(n int, over time.Duration, call func(i int)) {
	var calls sync.WaitGroup
	for i := range n {
		calls.Go(func() { call(i) })
		time.Sleep(over / time.Duration(n))
	}
	calls.Wait()
}

// virtualNode implements acceptance.Node.
type virtualNode struct {
	t    *testing.T
	node *testcluster.Node
}

func (n virtualNode) Check(policyName, key string, cost int64) acceptance.Answer {
	began := time.Now()
	d, err := n.node.AllowN(n.t.Context(), policyName, key, cost)
	return acceptance.Answer{
		Allowed:   d.Allowed,
		Remaining: d.Remaining,
		Exact:     d.Source.ByOwner(),
		Shared:    d.Source == limiter.SourceShare,
		Failed:    err != nil,
		Elapsed:   time.Since(began),
	}
}

func (n virtualNode) Charge(policyName, key string) (receipt string) {
	d, err := n.node.Check(n.t.Context(), policy.Request{Policy: policyName, Key: key, Receipt: true})
	testkit.Must(n.t, err)
	return d.Receipt
}

func (n virtualNode) Settle(receipt string, cost int64) error {
	_, err := n.node.Settle(n.t.Context(), receipt, cost)
	return err
}

func (n virtualNode) Block(policyName, key string, d time.Duration) {
	_, err := n.node.SetOverride(policyName, key, policy.Override{Blocked: true}, d)
	testkit.Must(n.t, err)
}

func (n virtualNode) Evict(name string, force bool) { testkit.Must(n.t, n.node.Evict(name, force)) }

func (n virtualNode) OwnerOf(policyName, key string) string {
	owner, err := n.node.OwnerOf(policyName, key)
	testkit.Must(n.t, err)
	return owner
}

func (n virtualNode) Readiness() string { return fmt.Sprint(n.node.Readiness()) }
