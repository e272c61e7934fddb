package ownershipsim

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Every way to split 3 to 6 nodes in two, with keys that are fresh, half used and
// used up when it happens. The same split comes twice.
func TestTwoWaySplits(t *testing.T) {
	t.Parallel()
	for size := 3; size <= testkit.Pick(t, 3, 6) && (size == 3 || !testing.Short()); size++ {
		for mask := 1; mask < 1<<(size-1); mask++ {
			t.Run(fmt.Sprintf("%0*b", size, mask), func(t *testing.T) {
				w, hosts := form(t, size, nil)
				for key, used := range []int64{0, Limit / 2, Limit} {
					w.Take(available, key, used, hosts[0])
					w.Take(conserved, key, used, hosts[0])
				}
				w.Run(100 * time.Millisecond)
				var side []*Host
				for i, h := range hosts {
					if mask>>i&1 == 1 {
						side = append(side, h)
					}
				}
				spendAll := func() {
					for key := range 3 {
						spend(w, available, key, hosts...)
						spend(w, conserved, key, hosts...)
					}
				}
				for range 2 {
					w.Split(side...)
					w.Run(time.Second)
					spendAll()
					w.Recover()
				}
				spendAll()
				for key := range 3 {
					wantAdmitted(t, w, available, key, Limit, Limit*3/2)
					for partition, admitted := range w.admitted {
						k := keyOf(conserved, key)
						if twice := w.recharged[partition][k]; admitted[k] > Limit || admitted[k]+twice < Limit {
							t.Errorf("conserved: admitted %d of %d, with %d charged twice", admitted[k], Limit, twice)
						}
					}
				}
			})
		}
	}
}

func TestManyWaySplit(t *testing.T) {
	t.Parallel()
	for cutOff := 2; cutOff <= 6; cutOff++ {
		w, hosts := form(t, 7, nil)
		for _, h := range hosts[:cutOff] {
			w.Split(h)
		}
		w.Run(time.Second)
		spend(w, available, 0, hosts...)
		spend(w, conserved, 0, hosts...)
		w.Recover()
		spend(w, available, 0, hosts...)
		wantAdmitted(t, w, available, 0, Limit, 2*Limit)
		wantAdmitted(t, w, conserved, 0, 1, Limit)
	}
}

func TestShiftingSplits(t *testing.T) {
	t.Parallel()
	var highest int64
	for seed := *firstSeed; seed < *firstSeed+testkit.Pick(t, 3, *seeds/10) && (seed < 4 || !testing.Short()); seed++ {
		w, hosts := form(t, 3+int(seed%5), func(o *Options) {
			o.Seed = seed
			o.Partitions = 8
		})
		for range 8 {
			var side []*Host
			for _, h := range hosts {
				if w.rand.IntN(3) == 0 {
					side = append(side, h)
				}
			}
			if w.rand.IntN(4) > 0 {
				w.Heal()
			}
			w.Split(side...)
			w.Run(w.upTo(time.Second))
			spend(w, conserved, 0, hosts...)
			// The bound leaves out what an owner admits before it notices the split.
			w.Run(300 * time.Millisecond)
			spend(w, available, 0, hosts...)
		}
		w.Recover()
		_, most := w.Admitted(available, 0)
		highest = max(highest, most)
		if most > 3*Limit {
			t.Errorf("seed %d: admitted %d of %d", seed, most, Limit)
		}
		wantAdmitted(t, w, conserved, 0, 0, Limit)
	}
	t.Logf("at most %.2f times the limit", float64(highest)/Limit)
}

func TestAMinorityCannotRecruitAMajority(t *testing.T) {
	t.Parallel()
	for newcomers := 1; newcomers <= 3; newcomers++ {
		w, hosts := form(t, 3, func(o *Options) { o.Timing.AwaitMajority = true })
		w.Split(hosts[2])
		for range newcomers {
			w.sameSide(w.Start("", ""), hosts[2])
		}
		w.Run(time.Minute)
		w.Await(0, whole(w, available, hosts[:2]...))
		spend(w, available, 0, w.Running()...)
		spend(w, conserved, 0, w.Running()...)
		wantAdmitted(t, w, available, 0, Limit, Limit*4/3+int64(newcomers))
		wantAdmitted(t, w, conserved, 0, Limit*2/3, Limit)
		w.Recover()
	}
}

func TestASideWithAReplicaAdmitsConservedCalls(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 2, nil)
	w.Take(conserved, 0, Limit/4, hosts[0])
	w.Run(100 * time.Millisecond)
	w.Split(hosts[1])
	w.Run(time.Second)
	spend(w, conserved, 0, hosts[1])
	wantAdmitted(t, w, conserved, 0, Limit/2, Limit/2)
}

// A firewall that rejects connections looks like death. Each side then admits the
// whole of an available limit.
func TestARejectingFirewall(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, withDisks)
	for _, h := range hosts {
		h.refuses = true
	}
	w.Split(hosts[2])
	w.Await(15*time.Second, whole(w, available, hosts[2]))
	spend(w, available, 0, hosts...)
	spend(w, conserved, 0, hosts...)
	spend(w, durable, 0, hosts[2])
	wantAdmitted(t, w, available, 0, 2*Limit, 2*Limit)
	wantAdmitted(t, w, conserved, 0, Limit*2/3, Limit)
	wantAdmitted(t, w, durable, 0, 0, 0)
	w.Recover()
}

// A link between two voters is broken. The others must keep their votes and quotas.
func TestBrokenLinks(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, c := range []struct {
		size             int
		from, to, remain []int
	}{
		{3, []int{0}, []int{2}, []int{0, 1}},
		{4, []int{0}, []int{3}, []int{0, 1, 2}},
		{5, []int{0}, []int{3, 4}, []int{1, 2, 3, 4}},
		{5, []int{4}, []int{0, 1}, []int{0, 1, 2, 3}},
	} {
		w, hosts := form(t, c.size, withDisks)
		at := func(indexes []int) (picked []*Host) {
			for _, i := range indexes {
				picked = append(picked, hosts[i])
			}
			return picked
		}
		spend(w, durable, 0, hosts[1])
		w.Cut(at(c.from), at(c.to))
		w.Run(3 * time.Second)
		epoch := w.latest.Epoch
		w.Run(evictAfter + time.Minute)
		w.Take(durable, 0, 1, hosts[c.remain[0]])
		w.Run(time.Second)
		w.Await(0, whole(w, durable, at(c.remain)...))
		wantAdmitted(t, w, durable, 0, Limit+1, Limit+1)
		if w.latest.Epoch != epoch {
			t.Errorf("%v: the configuration changed again: %s", c, describeConfig(w.latest))
		}
		w.Recover()
	}
}

// As in an overload, the vote on a crashed member is slow, and most voters miss each other meanwhile.
func TestVotersThatMissEachOtherBrieflyOutlastACrashedOne(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 6, withDisks)
	others := hosts[1:5]
	usual := w.DiskLatency
	w.DiskLatency = 2 * time.Second
	hosts[5].Kill(true)
	w.Cut(others, others)
	w.Run(3 * time.Second)
	if err := w.Whole(durable); err == nil {
		t.Fatal("the faults have had no effect")
	}

	w.Heal()
	w.DiskLatency = usual
	w.Await(15*time.Second, whole(w, durable))
}

func TestTwoGroupsThatOnlyOneNodeConnects(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, withDisks)
	w.Cut(hosts[:2], hosts[3:])
	w.Run(5 * time.Second)
	epoch := w.latest.Epoch
	w.Run(time.Minute)
	if w.latest.Epoch != epoch || w.latest.Member(hosts[0].ID).Removed != 0 {
		t.Errorf("want n1 to n3 to go on as voters: %s", describeConfig(w.latest))
	}
	w.Recover()
}

func TestTakingTheNamesOfMembersThatAreCutOff(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, func(o *Options) {
		o.Disks = true
		o.Partitions = 100
	})
	w.Split(hosts[3:]...)
	w.Run(time.Second)
	spend(w, conserved, 0, hosts[3:]...)
	for _, h := range hosts[3:] {
		w.sameSide(w.Start(h.Name, ""), hosts[0])
	}
	w.Run(2 * time.Second)
	spend(w, conserved, 0, hosts[0])
	wantAdmitted(t, w, conserved, 0, 1, Limit)
	if w.Whole(durable, hosts[0]) == nil {
		t.Error("quotas without a surviving copy are decided")
	}
	for _, h := range hosts[3:] {
		if err := hosts[0].Evict(h.Name, false); err != nil {
			t.Error(err)
		}
	}
	w.Await(time.Second, whole(w, durable, hosts[0]))
}

// Nodes redial at different times, so a quorum can form before the last node is back. Removing
// that node would let its standbys admit what it has admitted already.
func TestTheLastNodeToReconnectStaysAVoter(t *testing.T) {
	t.Parallel()
	for name, stillCut := range map[string]int{"no link": 4, "one link": 3, "all links but one": 1} {
		t.Run(name, func(t *testing.T) {
			w, hosts := splitInThreeAndHeal(t)
			epoch := w.latest.Epoch
			w.Cut(hosts[4:], hosts[:stillCut])
			w.Run(2 * time.Second)
			w.Recover()
			if w.latest.Epoch != epoch {
				t.Errorf("the cluster went through %d epochs, want none", w.latest.Epoch-epoch)
			}
		})
	}
}

// Stale connections break as a split ends, so the new quorum can be lost again for a moment.
func TestABriefLossOfTheQuorumKeepsTheWaitForTheLastNode(t *testing.T) {
	t.Parallel()
	w, hosts := splitInThreeAndHeal(t)
	epoch := w.latest.Epoch
	w.Split(hosts[4])
	w.Run(100 * time.Millisecond)
	w.Split(hosts[:2]...)
	w.Run(350 * time.Millisecond)
	w.Heal()
	w.Split(hosts[4])
	w.Run(1500 * time.Millisecond)
	w.Recover()
	if w.latest.Epoch != epoch {
		t.Errorf("the cluster went through %d epochs, want none", w.latest.Epoch-epoch)
	}
}

func TestANodeThatFailsToReconnectIsReplaced(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		after   time.Duration // the end of the split
		refuses bool
		within  time.Duration
	}{
		"silent":                 {within: 3 * time.Second},
		"known to be dead":       {refuses: true, within: time.Second},
		"silent once it is back": {after: 500 * time.Millisecond, within: 600 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			w, hosts := splitInThreeAndHeal(t)
			w.Run(tc.after)
			hosts[4].Kill(tc.refuses)
			w.Await(tc.within, func() error { return w.Whole(available) })
		})
	}
}

// splitInThreeAndHeal returns five hosts at the end of a split in which no side had a quorum.
func splitInThreeAndHeal(t *testing.T) (*World, []*Host) {
	t.Helper()
	w, hosts := form(t, 5, nil)
	w.Split(hosts[:2]...)
	w.Split(hosts[4])
	w.Run(2 * time.Second)
	w.Heal()
	return w, hosts
}
