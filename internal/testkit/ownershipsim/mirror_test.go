package ownershipsim

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// formWithMirror returns a cluster in which a single disk with quotas has a mirror, whose name sorts first.
// Two further instances are clients. One conserved key is half spent.
func formWithMirror(t *testing.T) (w *World, disk, mirror *Host) {
	t.Helper()
	w, _ = form(t, 0, func(o *Options) {
		o.Mixed = true
		o.Guests = true
	})
	disk = w.StartAs(daemon, "disk", "")
	for i := range 3 {
		w.StartAs(instance, fmt.Sprint("app", i+1), "")
	}
	w.Await(30*time.Second, w.MixedHealed)
	w.Take(conserved, 0, Limit/2, disk)
	w.Take(ownership.Durable, 0, 1, disk)
	w.Run(time.Second)
	if w.err != nil {
		t.Fatal(w.err)
	}
	return w, disk, w.host(w.latest.Mirror().ID)
}

func TestASilentMirrorDoesNotDelayQuotas(t *testing.T) {
	t.Parallel()
	w, disk, mirror := formWithMirror(t)
	for partition, e := range mirror.tables[ownership.Primary] {
		if e.copyHeader == nil || e.copy[durableKey] != 0 {
			t.Errorf("the mirror has %+v of partition %d", e, partition)
		}
	}

	mirror.Kill(false)
	for range 200 {
		n := disk.node
		if d := n.authority.Decide(0, ownership.Durable, n.clock()); d.Mode != ownership.Full || len(d.Replicas) > 0 {
			t.Fatalf("at %v, a durable call has the decision %+v", w.now, d)
		}
		w.Run(10 * time.Millisecond)
	}
	wantQuotasKept(t, w)
}

func TestARestartedDiskGetsItsCountersFromTheMirror(t *testing.T) {
	t.Parallel()
	for _, down := range []time.Duration{0, time.Minute} {
		w, disk, _ := formWithMirror(t)
		disk.Kill(true)
		w.Run(down)
		disk.Restart()
		wantQuotasKept(t, w)
		spend(w, conserved, 0, disk)
		wantAdmitted(t, w, conserved, 0, Limit, Limit)
	}
}

// The first disk has left its counts with the second, and restarts while that one is down.
func TestOrphansDoNotGiveUpADiskThatAnotherWaitsFor(t *testing.T) {
	t.Parallel()
	w, first, _ := formWithMirror(t)
	second := w.StartAs(daemon, "second", "")
	w.Await(30*time.Second, w.MixedHealed)
	first.Leave(10 * time.Second)
	w.Run(11 * time.Second)
	w.Await(30*time.Second, w.MixedHealed)

	second.Kill(true)
	first.Restart()
	w.Run(w.Timing.EvictAfter + 10*time.Second)
	if w.Whole(ownership.Durable, first) == nil {
		t.Fatal("quotas are decided without the disk that has their counts")
	}

	second.Restart()
	wantQuotasKept(t, w)
}
