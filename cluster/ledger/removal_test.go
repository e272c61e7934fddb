package ledger

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// threeCores is a cluster with one partition, which the member with the ID 1 owns. Its ledger is owner.
type threeCores struct {
	now   ownership.Time
	cores map[ownership.ID]*ownership.Machine // those that run
	owner *Machine
}

func startThreeCores(t *testing.T) *threeCores {
	t.Helper()
	c := &threeCores{now: 1, cores: make(map[ownership.ID]*ownership.Machine), owner: restartedAt(1, false)}
	ids := []ownership.ID{1, 2, 3}
	for _, id := range ids {
		self := ownership.Identity{Process: ownership.Process{ID: id, Instance: 1}, Name: fmt.Sprint("n", id)}
		core, err := ownership.New(c.now, ownership.Options{Self: self, Partitions: 1, Timing: ownership.NewTiming(time.Millisecond, 0)})
		testkit.Must(t, err)
		c.cores[id] = core
	}
	c.step(1, ownership.Bootstrap{Wall: 1})
	for _, id := range ids {
		c.step(id, ownership.Peers{Live: ids})
	}
	c.run(2 * time.Second)
	return c
}

// step handles an event, and then all that follow from it.
func (c *threeCores) step(id ownership.ID, event ownership.Event) {
	type delivery struct {
		to    ownership.ID
		event ownership.Event
	}
	for queue := []delivery{{id, event}}; len(queue) > 0; queue = queue[1:] {
		next := queue[0]
		core := c.cores[next.to]
		if core == nil {
			continue
		}
		out := core.Step(c.now, next.event)
		for _, m := range out.Messages {
			queue = append(queue, delivery{m.To.ID, &m})
		}
		for _, place := range out.Place {
			queue = append(queue, delivery{next.to, ownership.Placed{Scope: place.Scope, Version: place.Version, Homes: []string{"n1"}}})
		}
		if next.to == 1 {
			c.owner.Follow(limiter.At(1), core.Authority())
		}
	}
}

func (c *threeCores) run(d time.Duration) {
	for end := c.now + d; c.now < end; c.now += 5 * time.Millisecond {
		for id := range ownership.ID(3) {
			c.step(id+1, ownership.Tick{})
		}
	}
}

// A standby can be behind a network split, and miss the removal of a third member. The owner's records still wait for it.
// If they had the epoch of that removal, they would look as if they had been answered without the standby,
// and a damaged book of the owner would win over the standby's.
func TestOnlyTheRemovalOfACopyDatesRecords(t *testing.T) {
	t.Parallel()
	for _, removesStandby := range []bool{false, true} {
		c := startThreeCores(t)
		_, replicas, owns := c.owner.authority.Header(ownership.Primary, 0, ownership.Durable)
		if !owns || len(replicas) != 1 {
			t.Fatalf("n1 owns the partition: %t, with the replicas %v", owns, replicas)
		}
		removed := ownership.ID(2)
		if slices.Contains(replicas, removed) != removesStandby {
			removed = 3
		}

		before := c.owner.removalEpochs[0]
		delete(c.cores, removed)
		c.run(2 * time.Second)
		if m := c.owner.authority.Config(ownership.Primary).Member(removed); m.Status != ownership.Down {
			t.Fatalf("n%d was not removed", removed)
		}
		if dated := c.owner.removalEpochs[0] > before; dated != removesStandby {
			t.Errorf("the standby was removed: %t, and records have a later epoch: %t", removesStandby, dated)
		}
	}
}
