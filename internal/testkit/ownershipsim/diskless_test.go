package ownershipsim

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// formMixed returns a cluster with the default timing, in which no host has quotas yet. The instances
// have the first names, so they win a tie of the votes.
func formMixed(t *testing.T, diskCount, instanceCount int) (w *World, disks, instances []*Host) {
	t.Helper()
	w, _ = form(t, 0, func(o *Options) { o.Mixed = true })
	for i := range instanceCount {
		instances = append(instances, w.StartAs(instance, fmt.Sprint("app", i+1), ""))
	}
	for i := range diskCount {
		disks = append(disks, w.StartAs(Kind{Disk: true}, fmt.Sprint("disk", i+1), ""))
	}
	w.Await(30*time.Second, w.complete)
	w.Run(time.Second)
	return w, disks, instances
}

// awaitStatus runs until the host has a status in the latest configuration, and not a moment longer.
func awaitStatus(w *World, h *Host, want ownership.Status) {
	for end := w.now + 10*time.Second; w.err == nil; w.Run(100 * time.Microsecond) {
		if m := w.latest.Member(h.ID); m != nil && m.Status == want {
			return
		}
		if w.now > end {
			w.fail("%s does not get status %d: %s", h.Name, want, describeConfig(w.latest))
		}
	}
}

// awaitYielding runs until the host has heard of the quotas, and not a moment longer.
func awaitYielding(w *World, h *Host) {
	for end := w.now + time.Second; w.err == nil && !h.node.authority.Yields(); w.Run(100 * time.Microsecond) {
		if w.now > end {
			w.fail("%s does not yield", h.Name)
		}
	}
}

// holdHandoffs holds back all transfers, so that members which leave stay voters.
func holdHandoffs(w *World) {
	w.intercept = func(p *packet) bool {
		_, isTransfer := p.message.Body.(ownership.Transfer)
		if isTransfer {
			p.from.streams[p.to].heldUntil = w.now + 10*time.Millisecond
		}
		return isTransfer
	}
}

// wantQuotasKept requires that the cluster heals, and then still has the count of every quota.
func wantQuotasKept(t *testing.T, w *World) {
	t.Helper()
	w.Await(30*time.Second, w.MixedHealed)
	before := w.checked
	w.Take(ownership.Durable, 0, 1, w.Running()[0])
	if w.checked == before || w.divided {
		t.Error("no count of a quota was checked")
	}
}

func TestInstancesYieldWithTheirCounts(t *testing.T) {
	t.Parallel()
	w, disks, instances := formMixed(t, 2, 4)
	w.Exact = true
	w.Take(conserved, 0, Limit/2, instances[0])
	w.Load(2*time.Second, 5*time.Millisecond)
	w.Run(100 * time.Millisecond)

	disks[0].AddQuotas()
	w.Await(time.Second, w.MixedHealed)
	w.Run(2 * time.Second)
	wantQuotasKept(t, w)
	spend(w, conserved, 0, disks...)
	wantAdmitted(t, w, conserved, 0, Limit, Limit)
}

// The ledger would refuse the call, although a member with a disk can decide it a moment later.
func TestAnInstanceThatYieldsHasDurableCallsWait(t *testing.T) {
	t.Parallel()
	w, disks, instances := formMixed(t, 2, 2)
	disks[0].AddQuotas()
	n := instances[0].node
	awaitYielding(w, instances[0])

	owned := 0
	for partition := range w.Partitions {
		if n.owns(ownership.Primary, partition) {
			owned++
			if d := n.authority.Decide(partition, ownership.Durable, n.clock()); d.Mode != ownership.Redirect {
				t.Errorf("partition %d has mode %d", partition, d.Mode)
			}
		}
	}
	if owned == 0 {
		t.Error("the instance owns no partition")
	}
}

// The daemon is told to stop before the instances have heard of its quotas.
func TestTheLastDiskKeepsItsCountsWhenItStops(t *testing.T) {
	t.Parallel()
	w, disks, _ := formMixed(t, 1, 3)
	daemon := disks[0]
	holdHandoffs(w)
	daemon.Leave(10 * time.Second)
	awaitStatus(w, daemon, ownership.Leaving)
	daemon.AddQuotas()
	w.Run(100 * time.Millisecond)
	w.Take(ownership.Durable, 0, 1, daemon)
	w.intercept = nil
	w.Run(2 * time.Second)
	if daemon.node != nil {
		t.Fatal("the daemon has not stopped")
	}

	for _, h := range w.Running() {
		h.Kill(true)
	}
	daemon.Restart()
	wantQuotasKept(t, w)
}

func TestQuotasDoNotWaitForSilentInstances(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		disks, instances int
		within           time.Duration
	}{
		"a majority":                     {3, 6, 7 * time.Second},
		"both copies of some partitions": {4, 3, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, disks, instances := formMixed(t, c.disks, c.instances)
			for _, h := range instances {
				h.Kill(false)
			}
			disks[0].AddQuotas()
			w.Await(c.within, whole(w, ownership.Durable))
		})
	}
}

// countAtTheOnlyDisk returns a cluster whose only disk has counted quotas and has then been removed,
// before the instances could yield.
func countAtTheOnlyDisk(t *testing.T) (w *World, daemon *Host, instances []*Host) {
	t.Helper()
	w, disks, instances := formMixed(t, 1, 3)
	daemon = disks[0]
	daemon.AddQuotas()
	w.Take(ownership.Durable, 0, 1, daemon)
	awaitYielding(w, instances[0])
	daemon.Kill(true)
	awaitStatus(w, daemon, ownership.Down)
	w.Run(time.Second)
	return w, daemon, instances
}

// The instances have complete copies of all partitions, but only in memory.
func TestInstancesDoNotEvictTheOnlyDisk(t *testing.T) {
	t.Parallel()
	w, daemon, instances := countAtTheOnlyDisk(t)
	w.Run(w.Timing.EvictAfter + 10*time.Second)
	if w.latest.Member(daemon.ID) == nil {
		t.Fatal("the daemon was evicted")
	}

	exitAll(instances[1:])
	w.Run(2 * time.Second)
	daemon.Restart()
	wantQuotasKept(t, w)
}

// The daemon learns that it is down, but the voters end before they can admit it again.
func TestADiskThatIsDownSucceedsSilentInstances(t *testing.T) {
	t.Parallel()
	w, daemon, instances := countAtTheOnlyDisk(t)
	w.Split(instances[0]) // a node is admitted only once it reaches all voters
	daemon.Restart()
	w.sameSide(daemon, instances[1])
	w.Run(50 * time.Millisecond)
	if m := daemon.node.authority.Config(ownership.Primary).Member(daemon.ID); m.Status != ownership.Down {
		t.Fatalf("the daemon has status %d", m.Status)
	}

	for _, h := range instances {
		h.Kill(false)
	}
	wantQuotasKept(t, w)
}

// A disk without durable limits or counts has the smallest ID, so it proposes first.
func TestADiskWithoutQuotasDoesNotEvictTheOnlyCopies(t *testing.T) {
	t.Parallel()
	w, disks, _ := formMixed(t, 5, 0)
	lost := disks[3:]
	for _, h := range lost {
		h.AddQuotas()
	}
	w.Run(time.Second)
	exitAll(lost)
	w.Run(w.Timing.EvictAfter + 10*time.Second)
	if w.latest.Member(lost[0].ID) == nil {
		t.Error("a member with quotas was evicted")
	}
}

func TestDisksAreEvictedAgainOnceTheQuotasAreGone(t *testing.T) {
	t.Parallel()
	w, disks, _ := formMixed(t, 5, 0)
	disks[0].AddQuotas()
	w.Run(time.Second)
	disks[0].Quotas = false
	w.Run(time.Second)
	exitAll(disks[3:])
	w.Await(w.Timing.EvictAfter+10*time.Second, w.complete)
}

func TestClientsWaitForADiskThatIsDown(t *testing.T) {
	t.Parallel()
	w, disks, _ := formMixed(t, 3, 2)
	disks[2].AddQuotas()
	w.Await(time.Second, w.MixedHealed)
	disks[2].Kill(true)
	w.Run(5 * time.Second)
	if len(w.clients) != 2 {
		t.Errorf("%d of 2 instances are still clients", len(w.clients))
	}
}

// yielderCount returns the number of voters without a disk.
func yielderCount(c *ownership.Config) int {
	voters := slices.DeleteFunc(slices.Clone(c.Members), func(m ownership.Member) bool { return m.Status > ownership.Leaving })
	return len(voters) - len(diskVoters(c))
}

func TestInstancesOfAnotherClusterHandInTheirCountsInTurn(t *testing.T) {
	t.Parallel()
	w, disks, _ := formMixed(t, 3, 0)
	disks[0].AddQuotas()
	w.Run(time.Second)
	w.Take(ownership.Durable, 0, 1, disks[0])
	chain := w.latest.Chain

	var side []*Host
	for range 6 {
		side = append(side, w.StartAs(instance, "", ""))
	}
	w.Split(side...)
	w.Await(30*time.Second, whole(w, available, side...))
	w.Run(time.Second)
	w.Heal()
	wantQuotasKept(t, w)
	most := 0
	for _, c := range w.configs[ownership.Primary] {
		if c.Chain == chain {
			most = max(most, yielderCount(c))
		}
	}
	if most == 0 || most >= len(disks) {
		t.Errorf("up to %d instances were voters at once", most)
	}
}

// The instances have counted in a provisional group while the daemons were away.
func TestAnInstanceHandsInItsProvisionalCounts(t *testing.T) {
	t.Parallel()
	w, disks, _ := formMixed(t, 2, 0)
	disks[0].AddQuotas()
	disks[1].AddQuotas()
	w.Run(time.Second)
	disks[0].Kill(false)
	disks[1].Kill(false)
	disks[1].Restart() // without a quorum
	w.Run(time.Second)
	w.Split(disks[1])

	h := w.StartAs(instance, "app", "")
	c := disks[1].node.authority.Config(ownership.Primary)
	w.Split(h)
	h.node.step(&ownership.Message{
		From: disks[1].Process, To: h.Process, Version: c.Version, Config: c,
		Body: ownership.Heartbeat{Sent: 1, Health: &ownership.Health{Name: disks[1].Name}},
	}, nil)
	w.Await(30*time.Second, func() error {
		if h.node.authority.Config(ownership.Provisional) == nil {
			return errors.New("the instance has no provisional group")
		}
		return nil
	})

	disks[0].Restart()
	w.Heal()
	w.Await(30*time.Second, w.MixedHealed)
}
