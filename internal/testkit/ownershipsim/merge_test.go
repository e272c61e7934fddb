package ownershipsim

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

func TestClustersThatStartedApartMerge(t *testing.T) {
	t.Parallel()
	w, old := form(t, 3, nil)
	late := []*Host{w.Start("m1", ""), w.Start("m2", "")}
	w.Split(late...)
	w.Run(5 * time.Second)
	spend(w, available, 0, old[0])
	spend(w, available, 1, late[0])
	w.Recover()
	for key := range 2 {
		spend(w, available, key, w.Running()...)
		wantAdmitted(t, w, available, key, Limit, Limit)
	}
}

func TestManyNodesBootstrapAtOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		w, first := form(t, 1, func(o *Options) {
			o.Seed = seed
			o.Jitter = 5 * time.Millisecond
		})
		first[0].Kill(true)
		for range 6 {
			w.Start("", "")
		}
		w.Run(seedTimeout)
		w.Await(time.Second, func() error { return errors.Join(w.Healed(), w.Whole(conserved)) })
	}
}

// oldAndNew kills a cluster, and forms another that knows nothing of it.
func oldAndNew(t *testing.T) (w *World, old, fresh []*Host) {
	t.Helper()
	w, old = form(t, 3, withDisks)
	spend(w, available, 0, old[0])
	for _, h := range old {
		h.Kill(false)
	}
	return w, old, w.Form(3)
}

func TestTheDiskOfADeadClusterJoinsAWorkingOne(t *testing.T) {
	t.Parallel()
	w, old, fresh := oldAndNew(t)
	old[2].Restart()
	w.Await(10*time.Second, func() error {
		w.Await(0, whole(w, available, fresh...))
		return errors.Join(w.Healed(), w.Whole(durable))
	})
}

// n1 leaves its cluster for the working one, and forgets its vote. Then the rest of
// its cluster returns, and wins as the older.
func TestANodeReturnsToAClusterThatItLeft(t *testing.T) {
	t.Parallel()
	w, old, _ := oldAndNew(t)
	old[0].Restart()
	w.Await(10*time.Second, whole(w, durable))
	first := *w.configs[ownership.Primary][old[1].state.Config.Version]
	old[1].Restart()
	old[2].Restart()
	w.Recover()
	if now := old[0].node.authority.Config(ownership.Primary); now.Chain != first.Chain || now.Member(old[0].ID).Since <= first.Epoch {
		t.Errorf("n1 was not readmitted: %s", describeConfig(now))
	}
}

func TestALoneNodeWithAWrongClockGivesWay(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, withDisks)
	spend(w, durable, 0, hosts[0])
	lone := w.Start("x", "")
	w.Split(lone)
	lone.node.step(ownership.Bootstrap{Wall: -int64(time.Hour)}, nil)
	w.Run(time.Second)
	w.Heal()
	for range 100 {
		w.Take(durable, 0, 1, hosts[0])
		w.Run(time.Millisecond)
	}
	w.Recover()
	for partition, admitted := range w.admitted {
		owner, _ := hosts[0].node.route(partition, durable)
		if has := owner.tables[ownership.Primary][partition].copy[durableKey]; has < admitted[durableKey] {
			t.Errorf("partition %d has counted %d of %d", partition, has, admitted[durableKey])
		}
	}
}

// n1 has not saved that it has joined the forced chain of n2, which then has no quorum without n1.
func TestAVoterThatForgotItsAdmissionJoinsAgain(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, withDisks)
	joiner, founder := hosts[0], hosts[1]
	w.Split(joiner)
	exitAll(hosts[2:])
	w.Run(3 * time.Second)
	if err := founder.Evict("n5", true); err != nil {
		t.Fatal(err)
	}
	w.Run(time.Second)

	joiner.node.savesFail = true
	w.Heal()
	awaitStatus(w, joiner, ownership.Active)
	joiner.Kill(true)
	w.Run(time.Second)
	wantNoLease(t, founder)
	if joiner.state.Config.Chain == w.latest.Chain {
		t.Fatal("n1 has saved the forced chain")
	}

	joiner.Restart()
	w.Await(time.Second, func() error {
		if n := founder.node; !n.authority.HasLease(ownership.Primary, n.clock()) {
			return errors.New("n2 has no lease")
		}
		return nil
	})
}
