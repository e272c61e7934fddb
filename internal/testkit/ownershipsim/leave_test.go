package ownershipsim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// wantMajority requires that only the hosts run, and that they have leases in the first chain.
func wantMajority(t *testing.T, w *World, hosts ...*Host) {
	t.Helper()
	if !slices.Equal(w.Running(), hosts) {
		t.Fatalf("%d nodes run, want %d", len(w.Running()), len(hosts))
	}
	for _, h := range hosts {
		if a := h.node.authority; w.forked || !a.HasLease(ownership.Primary, h.node.clock()) {
			t.Fatalf("%s has lost the majority: %s", h.Name, describeConfig(a.Config(ownership.Primary)))
		}
	}
}

// Five of seven nodes leave at once, while each is stopped for 60 to 80 ms of every 100 ms.
func TestBusyNodesScaleDown(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		w, hosts := form(t, 7, func(o *Options) {
			o.Seed = seed
			o.Disks = seed%2 == 0
		})
		spend(w, durable, 0, hosts[0])
		spend(w, conserved, 0, hosts[0])
		w.Jitter = 20 * time.Millisecond
		w.DiskLatency = 50 * time.Millisecond
		for _, h := range hosts[:5] {
			h.LeaveWithin(7*time.Second, 10*time.Second)
		}
		for range 100 {
			for _, h := range hosts {
				w.after(w.upTo(20*time.Millisecond), nil, func() { h.Stall(60*time.Millisecond + w.upTo(20*time.Millisecond)) })
			}
			w.Run(100 * time.Millisecond)
		}
		w.Await(2*time.Second, w.Healed)
		wantMajority(t, w, hosts[5:]...)
		wantQuotas(t, w, Limit)
		spend(w, conserved, 0, hosts[5:]...)
		wantAdmitted(t, w, conserved, 0, Limit, Limit)
	}
}

// Five of seven nodes have no time for a handoff. They resign in less than a lease. The
// quotas that only they have are refused until they return, and other limits do not shrink.
func TestResigningKeepsTheMajority(t *testing.T) {
	t.Parallel()
	// If the first resignation is agreed on before the others are heard of, the handoff ends in time.
	// That depends on when they begin between two heartbeats.
	gaps := 0
	for phase := time.Duration(0); phase < 50*time.Millisecond; phase += 10 * time.Millisecond {
		gaps += resignFiveOfSeven(t, phase)
	}
	if gaps == 0 {
		t.Error("no partition has had a gap")
	}
}

func resignFiveOfSeven(t *testing.T, after time.Duration) (gaps int) {
	t.Helper()
	w, hosts := formMany(t, 7)
	spend(w, durable, 0, hosts[0])
	w.Run(after)
	for _, h := range hosts[:5] {
		h.LeaveWithin(0, 200*time.Millisecond)
	}
	w.Run(2 * time.Second)
	wantMajority(t, w, hosts[5:]...)
	gaps = countGaps(w, hosts[5])
	if err := w.Whole(available); err != nil {
		t.Error(err)
	}
	for partition := range w.Partitions {
		if _, d := hosts[5].node.route(partition, conserved); d.Room(Limit, 0, 0) != Limit {
			t.Fatalf("partition %d has a conserved limit of %d, want %d", partition, d.Room(Limit, 0, 0), Limit)
		}
	}
	for partition := range w.Partitions {
		at, d := hosts[5].node.route(partition, durable)
		if has := at.tables[ownership.Primary][partition].copy[durableKey]; d.Mode == ownership.Full && has != Limit {
			t.Fatalf("partition %d decides quotas from %d, want %d", partition, has, Limit)
		}
	}

	for _, h := range hosts[:5] {
		h.Restart()
	}
	w.Await(5*time.Second, w.Healed)
	wantQuotas(t, w, Limit)
	return gaps
}

func TestAResignedNodeKeepsSpentEscrowReserved(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	w.Split(hosts[2])
	w.Run(time.Second)
	spendUnreconciled(t, w, hosts[2])
	w.Heal()
	w.Run(time.Second)
	hosts[2].LeaveWithin(0, time.Second)
	w.Run(2 * time.Second)
	wantMajority(t, w, hosts[:2]...)
	spend(w, conserved, 0, hosts[:2]...)
	wantAdmitted(t, w, conserved, 0, Limit/2, Limit)
}

// n1 has the only vote while n2 stalls. It must not exit as the last node.
func TestTheLastVoterWaitsForAStalledMember(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 2, nil)
	spend(w, durable, 0, hosts[0])
	hosts[1].Stall(2 * time.Second)
	hosts[0].LeaveWithin(7*time.Second, 10*time.Second)
	w.Run(5 * time.Second)
	wantMajority(t, w, hosts[1])
	wantQuotas(t, w, Limit)
}

// Newcomers are told to leave at each moment of their admission.
func TestNewcomersThatLeaveTakeNoVoteWithThem(t *testing.T) {
	t.Parallel()
	for after := time.Duration(0); after < 40*time.Millisecond; after += 2 * time.Millisecond {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			w, hosts := form(t, 1, withDisks)
			newcomers := []*Host{w.Start("a1", ""), w.Start("a2", "")}
			w.Run(after)
			for _, h := range newcomers {
				h.LeaveWithin(7*time.Second, 10*time.Second)
			}
			w.Run(3 * time.Second)
			wantMajority(t, w, hosts...)
		})
	}
}

// leaveUnsaved has n1 leave a cluster of two, while n2's disk finishes no write.
func leaveUnsaved(t *testing.T) (w *World, leaver, other *Host) {
	t.Helper()
	w, hosts := form(t, 2, withDisks)
	spend(w, durable, 0, hosts[0])
	hosts[1].node.savesFail = true
	hosts[0].Leave(time.Minute)
	w.Run(2 * time.Second)
	if m := w.latest.Member(hosts[0].ID); m.Status != ownership.Left {
		t.Fatalf("n1 has not left: %s", describeConfig(w.latest))
	}
	return w, hosts[0], hosts[1]
}

func TestALeaverWaitsUntilItsDepartureIsSaved(t *testing.T) {
	t.Parallel()
	w, _, other := leaveUnsaved(t)
	other.Kill(true)
	other.Restart()
	w.Run(3 * time.Second)
	wantMajority(t, w, other)
}

func TestALeaverRemembersWhatABrokenDiskCannotSave(t *testing.T) {
	t.Parallel()
	w, leaver, other := leaveUnsaved(t)
	setDisk(ownership.DiskBroken, other)
	w.Run(100 * time.Millisecond)
	wantMajority(t, w, other)

	other.Kill(true)
	other.Restart()
	leaver.Restart()
	w.Run(2 * time.Second)
	wantMajority(t, w, leaver, other)
	wantQuotas(t, w, Limit)
}

func TestTheLastVoterLetsALeaverFinish(t *testing.T) {
	t.Parallel()
	w, leaver, other := leaveUnsaved(t)
	other.Leave(time.Minute)
	w.Run(100 * time.Millisecond)
	if other.node == nil {
		t.Fatal("n2 has stopped while n1 was waiting for it")
	}
	setDisk(ownership.DiskWorks, other)
	w.Run(20 * time.Millisecond)
	if len(w.Running()) > 0 || !leaver.state.Departed {
		t.Errorf("%d nodes run, and n1 has saved %+v", len(w.Running()), leaver.state)
	}
}
