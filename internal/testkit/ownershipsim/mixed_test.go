package ownershipsim

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestRandomMixedClusters(t *testing.T) {
	t.Parallel()
	playMixed(t, testkit.Pick(t, 10, *seeds), false)
}

func TestRandomClustersWithMirrors(t *testing.T) {
	t.Parallel()
	playMixed(t, testkit.Pick(t, 10, *seeds), true)
}

func playMixed(t *testing.T, count uint64, guests bool) {
	t.Helper()
	var audited uint64
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		w := Mixed(seed, guests, tracer())
		if err := w.Err(); err != nil {
			t.Errorf("replay with -seed %d -seeds 1 -args -trace: %v", seed, err)
		}
		if w.checked > 0 && !w.divided {
			audited++
		}
	}
	t.Logf("the quotas were checked to the end in %d of %d runs", audited, count)
	if count >= 100 && audited < count/2 {
		t.Error("that is too few")
	}
}

// These seeds have found faults that need a rare order of events.
func TestMixedSeedsThatFailed(t *testing.T) {
	t.Parallel()
	for fault, seeds := range map[string][]uint64{
		"a gap waits for an instance, which waits for its turn":   {2177, 2369, 2708, 3464},
		"a disk joins a cluster without disks":                    {424, 1759, 1927},
		"a successor gives way to the instances that it left":     {2673, 34477},
		"every disk abstains":                                     {37, 222, 268, 12347, 13890},
		"the disks are in two chains that do not work":            {1009, 2436, 20800, 21125, 22876, 23851},
		"a handoff waits for a Drop, which waits for the handoff": {25531},
		"an instance spends escrow after it has drained":          {10998},
		"a disk discards a stray that only instances have merged": {18267},
		"a successor leaves out disks that were about to join":    {18897},
		"an instance has spent the escrow of another chain":       {25596},
		"a forced chain needs a voter that has forgotten it":      {16562},
		"the voters have crossed between two successors":          {41944},
		"nodes go round two chains":                               {45729},
	} {
		for _, seed := range seeds {
			if err := Mixed(seed, false, tracer()).Err(); err != nil {
				t.Errorf("%s: seed %d: %v", fault, seed, err)
			}
		}
	}
}

// A daemon restarts alone, and joins an instance and a new disk, which decides before it has the daemon's counts.
func TestANewDiskCountsApartOnlyUntilTheMerge(t *testing.T) {
	t.Parallel()
	w := Mixed(953, true, tracer())
	if w.excused == 0 {
		t.Error("no call met the exception")
	}

	excused := w.excused
	wantQuotasKept(t, w)
	if w.excused != excused {
		t.Error("a call met the exception after the merge")
	}
	if err := w.Err(); err != nil {
		t.Error(err)
	}
}
