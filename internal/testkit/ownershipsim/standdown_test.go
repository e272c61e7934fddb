package ownershipsim

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
)

// setDisk changes the state of the hosts' disks. Only one that works saves votes.
func setDisk(state ownership.DiskState, hosts ...*Host) {
	for _, h := range hosts {
		n := h.node
		n.savesFail = state != ownership.DiskWorks
		if s := n.unsaved; s != nil && !n.savesFail {
			n.unsaved = nil
			n.state = *s
			n.step(ownership.Saved{Serial: s.Serial}, nil)
		}
		if n.alive() {
			n.step(state, nil)
		}
	}
}

func ruinDisks(w *World, hosts ...*Host) {
	setDisk(ownership.DiskSuspect, hosts...)
	w.Run(time.Second)
	setDisk(ownership.DiskBroken, hosts...)
}

// wantStoodDown requires that the hosts stay out, and that all limits are whole through every node.
func wantStoodDown(t *testing.T, w *World, hosts ...*Host) {
	t.Helper()
	w.Run(5 * time.Second)
	config := w.latest
	w.Run(3 * time.Second)
	if w.latest != config || slices.ContainsFunc(hosts, func(h *Host) bool { return h.node.authority.IsVoter() }) {
		t.Errorf("the configuration was %s and is %s", describeConfig(config), describeConfig(w.latest))
	}
	if err := errors.Join(w.Whole(available), w.Whole(conserved), w.Whole(durable)); err != nil {
		t.Error(err)
	}
}

func TestStandDownAndReturn(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ size, from, to int }{{2, 1, 2}, {3, 0, 1}, {3, 2, 3}, {5, 0, 2}, {12, 3, 4}} {
		w, hosts := form(t, c.size, withDisks)
		broken := hosts[c.from:c.to]
		spend(w, available, 0, hosts[0])
		ruinDisks(w, broken...)
		wantStoodDown(t, w, broken...)
		setDisk(ownership.DiskWorks, broken...)
		w.Recover()
		spend(w, available, 0, hosts...)
		wantAdmitted(t, w, available, 0, Limit, Limit)
	}
}

func TestStandDownNeedsAQuorumThatCanWrite(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ size, broken int }{{1, 1}, {2, 1}, {3, 2}, {3, 3}} {
		w, hosts := form(t, c.size, withDisks)
		ruinDisks(w, hosts[:c.broken]...)
		for range 100 {
			w.Run(20 * time.Millisecond)
			w.Await(0, whole(w, available))
		}
	}
}

func TestStandDownKeepsNoGapOpen(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, withDisks)
	ruinDisks(w, hosts[0])
	wantStoodDown(t, w, hosts[0])
	w.restartAfter(hosts[1], time.Second, true)
	w.restartAfter(hosts[2], time.Second, true)
	wantStoodDown(t, w, hosts[0])
}

func TestStandDownAndLeave(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, withDisks)
	ruinDisks(w, hosts[0])
	wantStoodDown(t, w, hosts[0])
	hosts[0].Leave(time.Minute)
	w.Run(time.Second)
	if hosts[0].node != nil {
		t.Error("the node has not left")
	}
	hosts[0].Restart()
	w.Recover()
}

func TestStandDownAmongRandomFaults(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testkit.Pick(t, 8, 150)) {
		w := NewWorld(Options{
			Seed: seed, Partitions: 4, Timing: quickTiming, Disks: true, Drift: 0.03,
			Latency: time.Millisecond, Jitter: time.Millisecond, DiskLatency: 5 * time.Millisecond,
		})
		w.Form(2 + w.rand.IntN(4))
		w.Load(5*time.Second, 10*time.Millisecond)
		for i := 0; i < 12 && len(w.Running()) > 0; i++ {
			h := pick(w.rand, w.Running())
			if h.node.stalled || w.rand.IntN(3) == 0 {
				pick(w.rand, w.faults())(h)
			} else {
				setDisk(pick(w.rand, []ownership.DiskState{ownership.DiskWorks, ownership.DiskBroken}), h)
			}
			w.Run(w.upTo(800 * time.Millisecond))
		}
		setDisk(ownership.DiskWorks, w.Running()...)
		w.Recover()
		if err := w.Err(); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
