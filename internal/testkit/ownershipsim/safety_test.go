package ownershipsim

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// These tests hold open the short moments that random runs seldom hit. The
// invariants judge most of what happens in them.

func TestSafetyWhileStraysAreOnTheirWay(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, func(o *Options) {
		o.Disks = true
		o.Partitions = 100
	})
	spend(w, durable, 0, hosts[0])
	w.Split(hosts[3:]...)
	w.Run(time.Second)
	hosts[3].Kill(true)
	hosts[3].LoseDisk()
	if err := hosts[0].Evict("n4", false); err != nil {
		t.Fatal(err)
	}
	for range 4 { // so that n5 is not the target of all its strays
		w.sameSide(w.Start("", ""), hosts[0])
	}
	w.Run(time.Second)
	delayed := make(map[*stream]bool)
	w.intercept = func(p *packet) bool {
		s := p.from.streams[p.to]
		if _, merge := p.message.Body.(ownership.Merge); !merge || delayed[s] {
			return false
		}
		delayed[s] = true
		return w.inject(Late, p)
	}
	w.Heal()
	w.Load(time.Second, time.Millisecond)
	w.Recover()
	if len(delayed) == 0 {
		t.Error("no stray was fetched")
	}
}

// spendUnreconciled has h spend its escrow, and keeps it from reconciling for 5 s.
func spendUnreconciled(t *testing.T, w *World, h *Host) {
	t.Helper()
	for partition := range h.node.retryAt {
		h.node.retryAt[partition][firstConservedKey] = w.now + 5*time.Second
	}
	spend(w, conserved, 0, h)
	wantAdmitted(t, w, conserved, 0, 0, Limit/3)
	if _, most := w.Admitted(conserved, 0); most == 0 {
		t.Fatal("no escrow was spent")
	}
}

func TestSafetyOfEscrowWhenItsPartitionsMove(t *testing.T) {
	t.Parallel()
	for _, removed := range []bool{true, false} {
		w, hosts := form(t, 3, nil)
		w.Split(hosts[2])
		if !removed {
			w.Split(hosts[1]) // no side has a quorum
		}
		w.Run(time.Second)
		spendUnreconciled(t, w, hosts[2])
		for range 3 {
			w.sameSide(w.Start("", ""), hosts[0])
		}
		w.Run(time.Second)
		w.Heal()
		w.Run(2 * time.Second)
		spend(w, conserved, 0, hosts[0])
		wantAdmitted(t, w, conserved, 0, 1, Limit)
		w.Recover()
	}
}

// n1 decides its own departure alone, as it holds the tie-break. If it stopped
// before n2 heard of that, n2 would be left without a quorum.
func TestSafetyOfTheLastStepOfLeaving(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 2, withDisks)
	w.intercept = func(p *packet) bool {
		if _, drop := p.message.Body.(ownership.Drop); drop && copies(hosts[0]) == 1 {
			w.Cut(hosts[:1], hosts[1:])
			w.after(100*time.Millisecond, nil, w.Heal)
		}
		return false
	}
	hosts[0].Leave(time.Minute)
	w.Run(2 * time.Second)
	w.Await(0, whole(w, durable))
	if hosts[0].node != nil {
		t.Error("n1 has not left")
	}
}

func copies(h *Host) (n int) {
	for _, e := range h.tables[ownership.Primary] {
		if e.copyHeader != nil {
			n++
		}
	}
	return n
}

// A voter that has accepted n1's value refuses n2's first ballot during its second.
// The refusal must not pass for a promise without that value.
func TestSafetyOfALateRefusal(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	joiner := w.Start("n4", "")
	var split, replayed bool
	var firstPrepare *packet
	w.intercept = func(p *packet) bool {
		switch p.message.Body.(type) {
		case ownership.Accept:
			return !split && p.to.Host == hosts[1]
		case ownership.Accepted:
			if !split {
				split = true
				w.Split(hosts[0], joiner)
			}
		case ownership.Prepare:
			if split && firstPrepare == nil && p.from.Host == hosts[1] {
				firstPrepare = p
				return true
			}
			return split && !replayed && p.from.Host == hosts[2]
		case ownership.Promise:
			if firstPrepare != nil && !replayed && p.from.Host == hosts[2] {
				replayed = true
				firstPrepare.to.receive(firstPrepare)
				return true
			}
		}
		return false
	}
	w.Run(10 * time.Second)
	if !replayed {
		t.Error("the first ballot was not replayed")
	}
}

func TestSafetyOfAReplicaAfterABrokenStream(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	w.Take(available, 0, Limit, hosts[0])
	for _, to := range hosts {
		w.breakStream(hosts[0].node, to.node) // before the writes are flushed
	}
	w.Run(time.Second)
	hosts[0].Kill(true)
	w.Run(time.Second)
	spend(w, available, 0, hosts[1])
	wantAdmitted(t, w, available, 0, Limit, Limit)
}
