package ownershipsim

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// formMany starts a cluster in which every pair of nodes is likely to share a partition.
func formMany(t *testing.T, size int) (*World, []*Host) {
	t.Helper()
	return form(t, size, func(o *Options) {
		o.Disks = true
		o.Partitions = 128
	})
}

// countGaps returns the number of partitions whose owner may lack counts.
func countGaps(w *World, via *Host) (n int) {
	for partition := range w.Partitions {
		if _, d := via.node.route(partition, available); d.Incomplete {
			n++
		}
	}
	return n
}

func wantGaps(t *testing.T, w *World, via *Host) {
	t.Helper()
	if countGaps(w, via) == 0 {
		t.Fatal("no partition has a gap")
	}
}

// n6 has been dead for a while when n4 and n5 are cut off with both copies of some
// partitions. Those are whole again when the two return, without waiting for n6.
func TestAGapIgnoresMembersThatWereDownBeforeIt(t *testing.T) {
	t.Parallel()
	w, hosts := formMany(t, 6)
	hosts[5].Kill(true)
	w.Run(2 * time.Second)
	spend(w, durable, 0, hosts[0])
	w.Split(hosts[3:5]...)
	w.Run(2 * time.Second)
	wantGaps(t, w, hosts[0])

	w.Heal()
	w.Await(2*time.Second, whole(w, durable))
	wantQuotas(t, w, Limit)
	if n := countGaps(w, hosts[0]); n > 0 {
		t.Errorf("%d partitions still have a gap", n)
	}
}

// n4 and n5 return one by one from their disks, which have only the quotas. Conserved
// limits still wait for n6, which is cut off with the only remaining counts.
func TestCopiesFromDiskFillAGapForQuotas(t *testing.T) {
	t.Parallel()
	w, hosts := formMany(t, 6)
	spend(w, conserved, 0, hosts[0])
	w.Split(hosts[5])
	w.Run(2 * time.Second)
	spend(w, durable, 0, hosts[0])
	hosts[3].Kill(true)
	hosts[4].Kill(true)
	w.Run(2 * time.Second)
	wantGaps(t, w, hosts[0])

	for _, h := range hosts[3:5] {
		h.Restart()
		w.Run(2 * time.Second)
	}
	w.Await(0, whole(w, durable, hosts[:5]...))
	wantQuotas(t, w, Limit)
	wantGaps(t, w, hosts[0])
	spend(w, conserved, 0, hosts[0])
	wantAdmitted(t, w, conserved, 0, Limit, Limit)
}

// n7 returns with copies from before the quotas were spent. n5 and n6 have the counts.
func TestAnOldStrayLeavesAGapOpen(t *testing.T) {
	t.Parallel()
	w, hosts := formMany(t, 7)
	hosts[6].Stall(6 * time.Second)
	w.Run(2 * time.Second)
	spend(w, durable, 0, hosts[0])
	hosts[4].Kill(true)
	hosts[5].Kill(true)
	w.Run(2 * time.Second)
	before := countGaps(w, hosts[0])

	w.Run(5 * time.Second)
	if m := w.latest.Member(hosts[6].ID); m.Status != ownership.Active {
		t.Fatalf("n7 has not returned: %+v", m)
	}
	if after := countGaps(w, hosts[0]); before == 0 || after != before {
		t.Errorf("%d partitions had a gap before n7 returned, and %d have one now", before, after)
	}
	spend(w, durable, 0, hosts[0]) // the world fails if an owner decides from too low a count
}
