package ownershipsim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestRandomFleets(t *testing.T) {
	t.Parallel()
	count := testkit.Pick(t, 3, max(*seeds/40, 1))
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		if err := Fleet(seed, tracer()).Err(); err != nil {
			t.Errorf("replay with -seed %d -seeds 1 -args -trace: %v", seed, err)
		}
	}
}

// A member holds the heartbeats of a large cluster for long before it echoes them. With a slow clock it
// reports too little of that time, and the rest looks like a long round trip.
func TestASlowClockMakesNoOwnerSlow(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 16, nil)
	slow := hosts[0].node
	reading := slow.clock()
	slow.rate = 0.945
	slow.offset += reading - slow.clock() // so that the clock does not jump

	epoch := w.latest.Epoch
	w.Run(30 * time.Second)
	if w.latest.Epoch != epoch {
		t.Errorf("the configuration has changed to %s", describeConfig(w.latest))
	}
}

func exitAll(hosts []*Host) {
	for _, h := range hosts {
		h.Kill(true)
	}
}

func TestAnExitedMemberIsForgottenAtOnce(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 13} {
		w, hosts := form(t, size, nil)
		w.Take(conserved, 0, Limit/2, hosts[0])
		for _, h := range hosts {
			w.Start("", "")
			w.Await(time.Second, w.Healed)
			h.Kill(true)
			w.Await(200*time.Millisecond, w.Healed)
		}
		spend(w, conserved, 0, w.Running()...)
		wantAdmitted(t, w, conserved, 0, Limit, Limit)
	}
}

func TestExitsDoNotShieldASilentMember(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 20, nil)
	hosts[9].Kill(true)
	w.Run(500 * time.Millisecond) // into the grace period of a new epoch
	hosts[5].Kill(false)
	for _, h := range hosts[10:17] {
		h.Kill(true)
		w.Run(time.Second)
	}
	if m := w.latest.Member(hosts[5].ID); m.Status != ownership.Down {
		t.Errorf("n6 was not removed: %+v", m)
	}
}

func TestSurvivorsSucceedAnExitedMajority(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ size, exits int }{{2, 1}, {8, 5}, {16, 8}} {
		w, hosts := form(t, c.size, nil)
		exitAll(hosts[:c.exits])
		w.Await(2*w.latest.Lease+500*time.Millisecond, w.Healed)
		spend(w, conserved, 0, w.Running()...)
		wantAdmitted(t, w, conserved, 0, Limit, Limit)
	}
}

// The survivors spend escrow until they learn of the exits, and the new owners must leave room for it.
func TestSuccessionKeepsSpentEscrow(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, nil)
	w.Split(hosts[3:]...)
	w.Run(time.Second)
	spend(w, conserved, 0, hosts[3:]...)
	exitAll(hosts[:3])
	w.Heal()
	for range 1000 {
		w.Take(conserved, 0, Limit, hosts[3])
		w.Run(time.Millisecond)
	}
	w.Await(0, w.Healed)
	wantAdmitted(t, w, conserved, 0, 1, Limit)
}

// While n3 is cut off, the majority hands over to nodes that n3 does not know.
func TestLateNewsOfExitsStartsNoChain(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	w.Split(hosts[2])
	var unknown []*Host
	for range 3 {
		h := w.Start("", "")
		w.sameSide(h, hosts[0])
		unknown = append(unknown, h)
	}
	w.Run(10 * time.Second)
	exitAll(hosts[:2])
	w.Heal()
	w.Split(unknown...)
	w.Run(10 * time.Second)
	wantNoLease(t, hosts[2])
}

// The voters that have exited may have admitted the newcomer without telling n3.
func TestASilentCandidatePreventsSuccession(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	newcomer := w.Start("", "")
	w.Cut([]*Host{newcomer}, hosts[:1])
	w.Run(time.Second)
	w.Split(newcomer)
	w.Run(time.Second)
	exitAll(hosts[:2])
	w.Run(10 * time.Second)
	wantNoLease(t, hosts[2])
}

func TestASilentVoterPreventsSuccession(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, nil)
	w.Cut(hosts[3:4], hosts[4:])
	exitAll(hosts[:3])
	w.Run(10 * time.Second)
	wantNoLease(t, hosts[3])
	wantNoLease(t, hosts[4])
}

func TestASilentMajorityIsGivenUpOnlyWithoutDisks(t *testing.T) {
	t.Parallel()
	for _, disks := range []bool{false, true} {
		w, hosts := form(t, 5, func(o *Options) { o.Disks = disks })
		for _, h := range hosts[:3] {
			h.Kill(false)
		}
		w.Run(evictAfter - time.Second)
		wantNoLease(t, hosts[4])
		w.Run(3 * time.Second)
		if isWhole := w.Whole(conserved) == nil; isWhole == disks {
			t.Errorf("with disks %t, conserved limits are whole: %t", disks, isWhole)
		}
	}
}

func TestTheMajorityWinsAfterALongSplit(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, func(o *Options) { o.Timing = quickTiming })
	chain := w.latest.Chain
	w.Split(hosts[:2]...)
	w.Run(time.Second)
	w.Await(5*time.Second, whole(w, conserved, hosts[:2]...))
	w.Recover()
	if w.latest.Chain != chain {
		t.Errorf("the majority has joined the minority: %s", describeConfig(w.latest))
	}
}

func TestConserveHoldsBehindARejectingFirewall(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, nil)
	for _, h := range hosts {
		h.refuses = true
	}
	w.Split(hosts[3:]...)
	w.Run(evictAfter - 10*time.Second)
	spend(w, conserved, 0, hosts...)
	wantAdmitted(t, w, conserved, 0, 1, Limit)
}

func TestASideCountsTogether(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 10, nil)
	for _, h := range hosts[:6] {
		h.Kill(false)
	}
	newcomer := w.Start("", "")
	w.Run(time.Second)
	spend(w, available, 0, newcomer)
	wantAdmitted(t, w, available, 0, Limit*4/10, Limit*4/10)
	spend(w, available, 0, w.Running()...)
	wantAdmitted(t, w, available, 0, Limit*4/10, Limit*4/10)
}

// n6 still gets its long lease from a quorum, so only its short lease keeps it from deciding beside
// its successors. The world checks that.
func TestWatchersFenceAMember(t *testing.T) {
	t.Parallel()
	for _, sinceEpoch := range []time.Duration{100 * time.Millisecond, 3 * time.Second} {
		for _, reached := range testkit.Pick(t, []int{1}, []int{0, 1, 2}) {
			w, hosts := form(t, 12, func(o *Options) { o.Partitions = 100 })
			w.breakStream(hosts[0].node, hosts[1].node) // starts an epoch
			w.Run(sinceEpoch)
			w.Split(hosts[5 : 6+reached]...)
			w.Run(4 * time.Second)
			if m := w.latest.Member(hosts[5].ID); m.Status != ownership.Down {
				t.Errorf("n6 was not removed: %+v", m)
			}
		}
	}
}

func TestFailoverIsFastSoonAfterAJoin(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 16, nil)
	w.Start("", "")
	w.Await(time.Second, w.Healed)
	w.Run(400 * time.Millisecond)
	hosts[7].Kill(false)
	w.Run(600 * time.Millisecond)
	if m := w.latest.Member(hosts[7].ID); m.Status != ownership.Down {
		t.Errorf("n8 was not removed: %+v", m)
	}
}

func TestTwoSilentMembersAreReplacedTogether(t *testing.T) {
	t.Parallel()
	for _, second := range []int{1, 7} {
		w, hosts := form(t, 16, nil)
		hosts[0].Kill(false)
		hosts[second].Kill(false)
		w.Run(600 * time.Millisecond)
		for _, h := range []*Host{hosts[0], hosts[second]} {
			if m := w.latest.Member(h.ID); m.Status != ownership.Down {
				t.Errorf("%s is still a voter", h.Name)
			}
		}
	}
}

// throttle lets the hosts run for only a fifth of each 100 ms.
func throttle(w *World, d time.Duration, hosts ...*Host) {
	for end := w.now + d; w.now < end; {
		for _, h := range hosts {
			w.after(w.upTo(19*time.Millisecond), nil, func() { h.Stall(80 * time.Millisecond) })
		}
		w.Run(100 * time.Millisecond)
	}
}

func hasCopies(h *Host) bool {
	for partition := range h.w.Partitions {
		if h.node.authority.Role(ownership.Primary, partition) != ownership.None {
			return true
		}
	}
	return false
}

func TestASlowOwnerRests(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 12} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			w, hosts := form(t, size, nil)
			spend(w, available, 0, hosts[1])
			throttle(w, 10*time.Second, hosts[0])
			if hasCopies(hosts[0]) {
				t.Error("the slow owner still has partitions")
			}
			w.Await(15*time.Second, func() error {
				if !hasCopies(hosts[0]) {
					return errors.New("its partitions have not returned")
				}
				return w.Healed()
			})
			spend(w, available, 0, hosts...)
			wantAdmitted(t, w, available, 0, Limit, Limit)
		})
	}
}

func TestNothingMovesIfAllAreSlow(t *testing.T) {
	t.Parallel()
	w, _ := form(t, 5, nil)
	w.Latency = 20 * time.Millisecond
	w.Run(20 * time.Second)
	w.Await(0, w.Healed)
}

func TestNothingMovesIfAllAreDistant(t *testing.T) {
	t.Parallel()
	w, _ := form(t, 5, func(o *Options) { o.Latency = 20 * time.Millisecond })
	w.Run(20 * time.Second)
	w.Await(0, w.Healed)
}

func TestNothingMovesToOwnersThatAreBusyToo(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	w.Latency = 6 * time.Millisecond // more than they have measured, as when messages queue
	throttle(w, 10*time.Second, hosts[0])
	if !hasCopies(hosts[0]) {
		t.Error("the slowest owner has handed off its partitions")
	}

	// Now it is clearly more than four times as slow as the others.
	for range 60 {
		hosts[0].Stall(160 * time.Millisecond)
		w.Run(171 * time.Millisecond)
		if !hasCopies(hosts[0]) {
			t.Fatal("it has handed off its partitions during longer stalls")
		}
	}
}

func TestASaturatedOwnerRestsAlthoughTheOthersAreBusy(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, nil)
	w.Latency = 6 * time.Millisecond
	for range 40 {
		hosts[0].Stall(240 * time.Millisecond)
		w.Run(250 * time.Millisecond)
	}
	if hasCopies(hosts[0]) {
		t.Error("the saturated owner still has partitions")
	}
}
