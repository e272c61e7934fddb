package acceptance_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/ring"
	"github.com/murmurate/murmurate/testcluster"
)

// idleMessages returns how many messages a node sends per second on average
// while nobody checks anything. It logs the busiest node, too.
func (c *trial) idleMessages(over time.Duration) (mean float64) {
	c.t.Helper()
	all := c.Nodes()
	rates := make([]float64, len(all))
	for i, n := range all {
		rates[i] = -float64(n.MessagesSent())
	}
	time.Sleep(over)
	for i, n := range all {
		rates[i] = (rates[i] + float64(n.MessagesSent())) / over.Seconds()
		mean += rates[i] / float64(len(all))
	}
	c.t.Logf("%d running nodes: mean %.0f messages a second, busiest %.0f", len(all), mean, slices.Max(rates))
	return mean
}

func TestIdleMessagesAt100Nodes(t *testing.T) {
	expensive(t)
	t.Parallel()
	var at10 float64
	measure(t, 10, testcluster.Options{}, func(c *trial) { at10 = c.idleMessages(5 * time.Second) })
	measure(t, 100, testcluster.Options{}, func(c *trial) {
		ratio := c.idleMessages(5*time.Second) / at10
		c.Require(ratio <= 3, "a node sends %.1f times as many messages at 100 nodes as at 10, want at most 3", ratio)
	})
}

func TestIdleMessagesWithDeadNode(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	t.Parallel()
	for name, end := range map[string]func(*testcluster.Cluster, string){
		"killed": (*testcluster.Cluster).Kill,
		"silent": (*testcluster.Cluster).PowerOff,
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 10, testcluster.Options{}, func(c *trial) {
				before := c.idleMessages(3 * time.Second)
				end(c.Cluster, "n10")
				time.Sleep(failsOverWithin)
				ratio := c.idleMessages(5*time.Second) / before
				c.Require(ratio <= 1.5, "a dead node multiplies idle messages by %.2f, want at most 1.5", ratio)
			})
		})
	}
}

// The assignment of partitions depends only on the owners' names, so this test
// needs no running nodes.
func TestOwner101Joins(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	var names []string
	for i := range 101 {
		names = append(names, fmt.Sprint("n", i+1))
	}
	before, err := ring.Build(names[:100])
	if err != nil {
		t.Fatal(err)
	}
	after, err := ring.Build(names)
	if err != nil {
		t.Fatal(err)
	}
	moved := 0
	for p := range ring.Partitions {
		if before.Members()[before.Owner(p)] != after.Members()[after.Owner(p)] {
			moved++
		}
	}
	share := acceptance.Percent(moved, ring.Partitions)
	t.Logf("%.1f%% of the partitions move", share)
	if share > 3 {
		t.Error("want at most 3%")
	}
}
