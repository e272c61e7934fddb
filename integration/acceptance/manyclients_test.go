package acceptance_test

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/testcluster"
)

var clientCount = flag.Int("clients", 1000, "how many clients TestManyClients starts")

// Five owners stay exact while all their clients are replaced, a quarter at a time, and one of them crashes.
func TestManyClients(t *testing.T) {
	expensive(t)
	run(t, 5, testcluster.Options{}, func(c *trial) {
		owners := c.Nodes()
		clients := c.startClients("old", *clientCount)
		c.requireExactThrough(clients, "after the start")
		time.Sleep(10 * time.Second) // for gossip to spread the joins
		c.t.Logf("idle messages a second: %.1f of an owner, %.1f of a client", sentPerSecond(owners), sentPerSecond(clients))
		spent := c.Spend(daily, 100, limit)

		batch := *clientCount / 4
		for round := range 4 {
			leaving := clients[:batch]
			clients = slices.Concat(clients[batch:], c.startClients(fmt.Sprint("new", round), batch))
			var closing sync.WaitGroup
			for _, n := range leaving {
				closing.Go(func() { _ = n.Close(c.t.Context()) }) // Stop reports the error
			}
			c.requireExactThrough(clients, "during the rollout")
			closing.Wait()
			for _, n := range leaving {
				c.Stop(n.Name())
				c.Forget(n.Name())
			}
		}

		c.Kill("n3")
		c.requireExactThrough(clients, "as an owner crashes")
		got := c.ask(clients, daily, spent, 1, time.Second)
		c.Require(got.Admitted+got.Errors == 0, "keys that were spent before the rollout: %+v, want all denied", got)
	})
}

func (c *trial) startClients(prefix string, count int) (started nodes) {
	for i := range count {
		o := testcluster.NodeOptions{Role: cluster.RoleClient, Join: []string{"n1", "n2", "n3", "n4", "n5"}}
		started = append(started, c.Start(fmt.Sprint(prefix, "-", i), o))
	}
	return started
}

// requireExactThrough has every client check each of some new keys, for more than twice their limit in all.
func (c *trial) requireExactThrough(clients nodes, when string) {
	c.t.Helper()
	for _, key := range c.keysOfTwoOwners() {
		got := c.ask(clients, daily, slices.Repeat([]string{key}, len(clients)+2*limit), 1, 500*time.Millisecond)
		c.Require(got.Admitted == limit && got.Errors == 0, "%s, %d clients got %+v, want %d admitted", when, len(clients), got, limit)
	}
}

// keysOfTwoOwners returns new keys of two owners, first of the one that crashes.
func (c *trial) keysOfTwoOwners() []string {
	return append(c.KeysOf(daily, 1, "n3"), c.KeysOf(daily, 1, "n4")...)
}

// sentPerSecond returns how many messages one of the nodes sends a second, on average over five seconds.
func sentPerSecond(group nodes) float64 {
	const over = 5 * time.Second
	var sent int64
	for _, n := range group {
		sent -= n.MessagesSent()
	}
	time.Sleep(over)
	for _, n := range group {
		sent += n.MessagesSent()
	}
	return float64(sent) / over.Seconds() / float64(len(group))
}
