package ownershipsim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// An owner decides until its lease ends, although no replica hears of it any more.
func TestARemovedOwnersLastWritesAreMerged(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	cutOff := hosts[2]
	var owned []int
	for partition := range w.Partitions {
		if cutOff.node.authority.Role(ownership.Primary, partition) == ownership.Owner {
			owned = append(owned, partition)
		}
	}
	if len(owned) == 0 {
		t.Fatal("n3 owns nothing")
	}
	w.Split(cutOff)
	key := keyOf(available, 0)
	for _, partition := range owned {
		cutOff.node.call(partition, key, Limit, w.now+w.Timing.Deadline)
	}
	w.Await(time.Second, whole(w, available, hosts[:2]...))
	w.Recover()
	spend(w, available, 0, hosts...)
	wantAdmitted(t, w, available, 0, Limit, Limit)
}

// n1 remembers only n2, and n2 only n3, which has the counters. n2 is there when n1
// founds a cluster, or joins it later.
func TestARestartedClusterWaitsForSuccessors(t *testing.T) {
	t.Parallel()
	for _, pause := range []time.Duration{0, 2 * seedTimeout} {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			t.Parallel()
			// A simulated node ends as soon as it has left, so only a fast disk records that.
			w, hosts := form(t, 2, func(o *Options) {
				o.Disks = true
				o.DiskLatency = 0
			})
			spend(w, durable, 0, hosts[0])
			leave := func(h *Host) {
				h.Leave(5 * time.Second)
				w.Run(6 * time.Second)
			}
			leave(hosts[0])
			last := w.Start("n3", "")
			w.Await(5*time.Second, w.Healed)
			leave(hosts[1])
			leave(last)

			hosts[0].Restart()
			w.Run(pause)
			hosts[1].Restart()
			w.Await(15*time.Second, whole(w, available))
			w.Run(5 * time.Second)
			for partition := range w.Partitions {
				if at, d := hosts[0].node.route(partition, durable); d.Mode != ownership.Unavailable {
					t.Fatalf("%s handles the quotas of partition %d in mode %d without n3", at.Name, partition, d.Mode)
				}
			}
			last.Restart()
			w.Await(15*time.Second, whole(w, durable))
			for partition := range w.Partitions {
				owner, _ := last.node.route(partition, durable)
				if has := owner.tables[ownership.Primary][partition].copy[durableKey]; has != Limit {
					t.Errorf("partition %d has counted %d of %d", partition, has, Limit)
				}
			}
		})
	}
}

// n3 has left, and restarts where it cannot reach the others. Its own chain has a quorum
// of one, but theirs is the real cluster.
func TestANodeThatRestartsAloneEvictsOnlyByForce(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, func(o *Options) {
		o.Disks = true
		o.DiskLatency = 0
	})
	hosts[2].Leave(5 * time.Second)
	w.Run(6 * time.Second)
	w.Split(hosts[2])
	hosts[2].Restart()
	w.Run(15 * time.Second)
	if err := hosts[2].Evict("n1", false); !errors.Is(err, ownership.ErrNoQuorum) {
		t.Errorf("without force: %v, want %v", err, ownership.ErrNoQuorum)
	}
	if err := hosts[2].Evict("n1", true); err != nil {
		t.Errorf("with force: %v", err)
	}
}

// Two of three voters end and lose their disks. A quorum returns only if they are known dead and their names are in use again.
func TestNewNodesReplaceDeadVotersByName(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		dead     bool
		names    []string
		restored bool
	}{
		"dead":        {true, []string{"n1", "n2"}, true},
		"only silent": {false, []string{"n1", "n2"}, false},
		"other names": {true, []string{"x1", "x2"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, hosts := form(t, 3, withDisks)
			for i, name := range c.names {
				hosts[i].Kill(c.dead)
				w.Start(name, "")
			}
			w.Run(15 * time.Second)
			if got := hosts[2].node.authority.HasLease(ownership.Primary, hosts[2].node.clock()); got != c.restored {
				t.Errorf("the survivor has a primary lease: %t, want %t", got, c.restored)
			}
			if c.restored {
				w.Await(0, whole(w, durable))
			}
		})
	}
}

func wantNoLease(t *testing.T, h *Host) {
	t.Helper()
	if h.node.authority.HasLease(ownership.Primary, h.node.clock()) {
		t.Errorf("%s has a primary lease", h.Name)
	}
}

// The majority has removed n1 and goes on. One of its nodes then dies and comes back on n1's side.
func TestAMinorityReplacesNoVoter(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	w.Split(hosts[0])
	w.Run(3 * time.Second)
	hosts[2].Kill(true)
	w.Heal()
	w.Split(hosts[1])
	w.sameSide(w.Start(hosts[2].Name, ""), hosts[0])
	w.Run(15 * time.Second)
	wantNoLease(t, hosts[0])
}

// While n2 was down, n3 joined and took counts that n2's configuration knows nothing of.
func TestARestartedNodeReplacesNoVoter(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 2, func(o *Options) { o.Disks = true })
	hosts[1].Kill(true)
	third := w.Start("n3", "")
	w.Run(3 * time.Second)
	third.Kill(true)
	hosts[0].Kill(true)
	hosts[1].Restart()
	w.Start(hosts[0].Name, "")
	w.Run(15 * time.Second)
	wantNoLease(t, hosts[1])
}

// n2 has followed a forced eviction that n3 missed, and neither has a quorum.
func TestOneForcedEvictionIsEnough(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, withDisks)
	w.Split(hosts[2])
	hosts[3].Kill(true)
	hosts[4].Kill(true)
	w.Run(3 * time.Second)
	if err := hosts[0].Evict("n5", true); err != nil {
		t.Fatal(err)
	}
	w.Run(3 * time.Second)
	hosts[0].Kill(true)
	w.Run(time.Second)
	w.Heal()
	w.Run(3 * time.Second)
	wantNoLease(t, hosts[1])
	wantNoLease(t, hosts[2])

	if err := hosts[2].Evict("n1", true); err != nil {
		t.Fatal(err)
	}
	w.Run(3 * time.Second)
	for _, h := range hosts[1:3] {
		if !h.node.authority.HasLease(ownership.Primary, h.node.clock()) {
			t.Errorf("%s has no primary lease", h.Name)
		}
	}
}
