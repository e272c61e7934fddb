package acceptance_test

import (
	"time"

	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const limit = acceptance.Limit

var (
	daily     = acceptance.Daily
	hourly    = acceptance.Hourly
	login     = acceptance.Login
	quota     = acceptance.Quota
	perDay    = daily.Limits
	conserved = policy.Policy{Name: "conserved", Limits: perDay, OnCut: policy.Conserve}
	ordinary  = []policy.Policy{daily, login}
)

type nodes = []*testcluster.Node

// form starts one node in each of the given zones and waits until all nodes
// are a cluster.
func (c *trial) form(zones ...string) {
	c.t.Helper()
	if len(zones) == 0 {
		return
	}
	for _, zone := range zones {
		c.Start(c.FreshName(), testcluster.NodeOptions{Zone: zone})
	}
	c.Await(time.Minute, "the cluster to form", func() bool { return c.Agree() && c.Connected() })
	time.Sleep(2 * time.Second)
}

func (c *trial) named(names ...string) (found nodes) {
	for _, name := range names {
		found = append(found, c.Node(name))
	}
	return found
}

func (c *trial) ownerOf(p policy.Policy, key string) string {
	return virtualNode{c.t, c.Nodes()[0]}.OwnerOf(p.Name, key)
}

// ask is Ask for nodes of package testcluster.
func (c *trial) ask(via nodes, p policy.Policy, keys []string, cost int64, over time.Duration) acceptance.Tally {
	return c.Ask(c.adapt(via), p, keys, cost, over)
}

// exhaust is Exhaust for nodes of package testcluster.
func (c *trial) exhaust(via nodes, p policy.Policy, keys []string) []int {
	return c.Exhaust(c.adapt(via), p, keys)
}

func (c *trial) adapt(via nodes) (adapted []acceptance.Node) {
	for _, n := range via {
		adapted = append(adapted, virtualNode{c.t, n})
	}
	return adapted
}

// spendShares returns n of the candidates, for each of which a node has admitted a call from its share.
func (c *trial) spendShares(via string, p policy.Policy, candidates []string, n int) (spent []string) {
	c.t.Helper()
	for _, key := range candidates {
		got := c.ask(c.named(via), p, []string{key}, 1, 0)
		if got.Admitted == 1 && got.Shared == 1 {
			spent = append(spent, key)
		}
		if len(spent) == n {
			return spent
		}
	}
	c.t.Fatalf("the share of %s admitted only %d of %d first calls", via, len(spent), len(candidates))
	return nil
}

// requireDelay requires that a fault made some call wait at least so long.
func (c *trial) requireDelay(got acceptance.Tally, least time.Duration) {
	c.t.Helper()
	c.Require(got.Slowest >= least, "the slowest call took %v, want at least %v", got.Slowest, least)
}
