package ownershipsim

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	available = ownership.Available
	conserved = ownership.Conserved
	durable   = ownership.Durable

	evictAfter = 5 * time.Minute
)

// form starts a cluster n1 to nN with the default settings.
func form(t *testing.T, size int, change func(*Options)) (*World, []*Host) {
	t.Helper()
	o := Options{
		Partitions: 24, Timing: ownership.NewTiming(50*time.Millisecond, 0), Trace: tracer(),
		Latency: 250 * time.Microsecond, Jitter: 100 * time.Microsecond, DiskLatency: 5 * time.Millisecond,
	}
	if change != nil {
		change(&o)
	}
	w := NewWorld(o)
	t.Cleanup(func() {
		if err := w.Err(); err != nil {
			t.Error(err)
		}
	})
	for i := range size {
		w.Start(fmt.Sprint("n", i+1), "")
	}
	w.Await(30*time.Second, w.Healed)
	w.Run(3 * time.Second)
	return w, w.Running()
}

func withDisks(o *Options) { o.Disks = true }

func whole(w *World, class ownership.Class, via ...*Host) func() error {
	return func() error { return w.Whole(class, via...) }
}

// spend takes all that the hosts are granted of a key, and waits for replication.
func spend(w *World, class ownership.Class, key int, via ...*Host) {
	for _, h := range via {
		w.Take(class, key, Limit, h)
		w.Run(60*time.Millisecond + 4*w.Latency)
	}
}

func wantAdmitted(t *testing.T, w *World, class ownership.Class, key int, least, most int64) {
	t.Helper()
	if lo, hi := w.Admitted(class, key); lo < least || hi > most {
		t.Errorf("class %d: admitted %d to %d, want %d to %d", class, lo, hi, least, most)
	}
}

func TestFailover(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		size                        int
		roundTrip, deadline, within time.Duration
	}{
		{3, time.Millisecond, 50 * time.Millisecond, 400 * time.Millisecond},
		{10, time.Millisecond, 50 * time.Millisecond, 400 * time.Millisecond},
		{11, time.Millisecond, 50 * time.Millisecond, 550 * time.Millisecond},
		{20, time.Millisecond, 50 * time.Millisecond, 550 * time.Millisecond},
		{3, 80 * time.Millisecond, time.Second, 3 * time.Second},
		{3, 150 * time.Millisecond, time.Second, 3 * time.Second},
		{3, 150 * time.Millisecond, 50 * time.Millisecond, 3 * time.Second},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			w, hosts := form(t, c.size, func(o *Options) {
				o.Disks = true
				o.Latency = c.roundTrip / 2
				o.Timing.Deadline = c.deadline
			})
			spend(w, available, 0, hosts[1])
			hosts[0].Kill(false)
			t.Log(w.Await(c.within, func() error { return errors.Join(w.Whole(available), w.Whole(durable)) }))
			spend(w, available, 0, hosts[1:]...)
			wantAdmitted(t, w, available, 0, Limit, Limit)
		})
	}
}

func TestCrashLoopUnderNewNames(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	spend(w, available, 0, hosts[0])
	for range testkit.Pick(t, 10, 50) {
		pod := w.Start("", "")
		w.Run(time.Second)
		pod.Kill(false)
		w.Await(15*time.Second, whole(w, available))
	}
	spend(w, available, 0, hosts...)
	wantAdmitted(t, w, available, 0, Limit, Limit)
	w.Await(evictAfter+15*time.Second, w.Healed)
}

func TestDeploysThatKillEachNode(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, nil)
	spend(w, available, 0, hosts[0])
	for range 2 {
		for _, h := range w.Running() {
			h.Kill(false)
			w.Start("", "")
			w.Run(2 * time.Second)
		}
	}
	w.Await(0, whole(w, available))
	spend(w, available, 0, w.Running()...)
	wantAdmitted(t, w, available, 0, Limit, Limit)
}

func TestSurvivorsWithoutAQuorum(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		size, survivors   int
		refused           bool
		evictAfter, after time.Duration
	}{
		{6, 2, true, 0, 14 * time.Second},
		{6, 2, false, 0, 14 * time.Second},
		{3, 1, false, 0, 14 * time.Second},
		{4, 2, false, 0, 14 * time.Second},
		{3, 1, true, time.Minute, 14 * time.Second},
		{4, 2, false, time.Minute, 14 * time.Second},
		{6, 2, false, time.Minute, time.Minute},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			w, hosts := form(t, c.size, func(o *Options) {
				o.Disks = true
				o.Timing = ownership.NewTiming(o.Timing.Deadline, c.evictAfter)
			})
			for _, h := range hosts[:c.size-c.survivors] {
				h.Kill(c.refused)
			}
			w.Run(c.after)
			if w.Whole(available) == nil {
				t.Errorf("available limits are whole before %v", c.after)
			}
			w.Await(time.Second, whole(w, available))

			// New nodes and further crashes change nothing about that.
			spend(w, available, 0, hosts[c.size-1])
			w.Start("x1", "")
			w.Start("x2", "")
			w.Run(2 * time.Second)
			hosts[c.size-1].Kill(false)
			w.Await(time.Second, whole(w, available))
			spend(w, available, 0, w.Running()...)
			wantAdmitted(t, w, available, 0, Limit, Limit)
			w.Take(durable, 0, 1, w.Running()...)
			w.Run(time.Second)
			wantAdmitted(t, w, durable, 0, 0, 0)

			for _, h := range hosts {
				if h.node == nil {
					h.Restart()
				}
			}
			w.Await(15*time.Second, w.Healed)
			spend(w, available, 0, w.Running()...)
			wantAdmitted(t, w, available, 0, Limit, Limit)
		})
	}
}

func TestLosingAZoneLosesNoCounter(t *testing.T) {
	t.Parallel()
	w, _ := form(t, 0, withDisks)
	hosts := w.Form(6, "a", "b", "c")
	spend(w, available, 0, hosts[1])
	hosts[0].Kill(false)
	hosts[3].Kill(false)
	w.Await(time.Second, func() error { return errors.Join(w.Whole(available), w.Whole(durable)) })
	spend(w, available, 0, w.Running()...)
	wantAdmitted(t, w, available, 0, Limit, Limit)
}

func TestLosingOwnerAndStandby(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, withDisks)
	hosts[3].Kill(true)
	hosts[4].Kill(true)
	w.Await(time.Second, whole(w, available))
	w.Run(time.Minute)
	if w.Whole(durable) == nil {
		t.Error("quotas without a surviving copy are decided")
	}
	w.Await(evictAfter, w.Healed)
}

func TestACrashLoopKeepsNoOtherGapOpen(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 5, withDisks)
	hosts[3].Kill(true)
	hosts[4].Kill(true)
	for range 6 {
		w.Run(time.Minute)
		pod := w.Start("", "")
		w.Run(time.Second)
		pod.Kill(true)
	}
	w.Await(time.Second, whole(w, durable))
}

func TestARestartUnderANewNameFreesTheOld(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, withDisks)
	hosts[2].Kill(true)
	hosts[2].Name = "x"
	hosts[2].Restart()
	w.Start("n3", "")
	w.Await(2*time.Second, w.Healed)
}

// A write takes up to one lease, or up to two. That is longer than a ballot may take, so ballots compete.
func TestJoinsAreExactOnSlowDisks(t *testing.T) {
	t.Parallel()
	for _, latency := range []time.Duration{300 * time.Millisecond, 600 * time.Millisecond} {
		for seed := *firstSeed; seed < *firstSeed+testkit.Pick(t, 20, *seeds); seed++ {
			t.Run(fmt.Sprintf("%v/seed=%d", latency, seed), func(t *testing.T) {
				w, _ := form(t, 3, func(o *Options) {
					o.Disks = true
					o.Seed = seed
				})
				w.DiskLatency = latency
				w.Exact = true
				w.Load(3*time.Second, 5*time.Millisecond)
				w.Start("", "")
				w.Recover()
			})
		}
	}
}

func TestLeaveAfterAStall(t *testing.T) {
	t.Parallel()
	for stall := 100 * time.Millisecond; stall <= 700*time.Millisecond; stall += 100 * time.Millisecond {
		w, hosts := form(t, 3, nil)
		spend(w, available, 0, hosts[2])
		hosts[0].Stall(stall)
		hosts[2].Stall(stall)
		w.Run(stall)
		hosts[1].Leave(time.Minute)
		w.Await(2*time.Second, func() error {
			if hosts[1].node != nil {
				return errors.New("n2 has not left")
			}
			return w.Healed()
		})
		spend(w, available, 0, w.Running()...)
		wantAdmitted(t, w, available, 0, Limit, Limit)
	}
}

// The stalls count as round trip time. The lease may therefore grow, and the node may rest, but each
// only once. All stay voters.
func TestAThrottledNodeKeepsItsLease(t *testing.T) {
	t.Parallel()
	for phase := time.Duration(0); phase < 50*time.Millisecond; phase += 5 * time.Millisecond {
		w, hosts := form(t, 3, nil)
		w.Run(phase)
		before := w.latest
		for range 200 {
			hosts[0].Stall(80 * time.Millisecond)
			w.Run(81 * time.Millisecond)
			w.Await(0, whole(w, conserved))
			w.Run(19 * time.Millisecond)
		}
		members := slices.Clone(w.latest.Members)
		if members[0].Status == ownership.Leaving {
			members[0].Status = ownership.Active
		}
		if !slices.Equal(members, before.Members) {
			t.Errorf("phase %v: the members changed from %+v to %+v", phase, before.Members, w.latest.Members)
		}
		if n := w.latest.Epoch - before.Epoch; n > 2 {
			t.Errorf("phase %v: %d reconfigurations, want at most 2", phase, n)
		}
	}
}

func TestQuotasWithOneOfTwoNodes(t *testing.T) {
	t.Parallel()
	for dead := range 2 {
		w, hosts := form(t, 2, withDisks)
		survivor := hosts[1-dead]
		spend(w, durable, 0, survivor)
		if err := survivor.Evict(hosts[dead].Name, true); !errors.Is(err, ownership.ErrReachable) {
			t.Errorf("evicting a live member: %v", err)
		}
		hosts[dead].Kill(true)
		if dead == 0 { // it held the tie-break
			w.Run(time.Minute)
			if err := survivor.Evict("n1", false); !errors.Is(err, ownership.ErrNoQuorum) || w.Whole(durable) == nil {
				t.Errorf("the survivor acts without a quorum: %v", err)
			}
			if err := survivor.Evict("n1", true); err != nil {
				t.Error(err)
			}
		}
		w.Await(2*time.Second, whole(w, durable))
		wantQuotas(t, w, Limit)
	}
}

func wantQuotas(t *testing.T, w *World, want int64) {
	t.Helper()
	for partition := range w.Partitions {
		owner, _ := w.Running()[0].node.route(partition, durable)
		if got := owner.tables[ownership.Primary][partition].copy[durableKey]; got != want {
			t.Errorf("partition %d has counted %d, want %d", partition, got, want)
		}
	}
}

func TestQuotasSurviveANewDiskAndARestartOfAll(t *testing.T) {
	t.Parallel()
	for returning := 2; returning <= 3; returning++ {
		w, hosts := form(t, 3, withDisks)
		spend(w, durable, 0, hosts[0])
		w.restartAfter(hosts[0], time.Second, false)
		w.Run(2 * time.Second)
		w.Await(time.Second, w.Healed)
		all := w.Running()
		for _, h := range all {
			h.Kill(true)
		}
		for _, h := range all[:returning] {
			w.Run(10 * time.Second)
			h.Restart()
		}
		w.Await(2*time.Second, whole(w, durable))
		wantQuotas(t, w, Limit)
	}
}

func TestIdleMessagesPerNode(t *testing.T) {
	t.Parallel()
	if !*long {
		t.Skip("100 nodes take long; run with -long")
	}
	rate := func(w *World) (mean, busiest int) {
		hosts := w.Running()
		for _, h := range hosts {
			h.node.sent = 0
		}
		w.Run(4 * time.Second)
		for _, h := range hosts {
			mean += h.node.sent
			busiest = max(busiest, h.node.sent)
		}
		return mean / len(hosts) / 4, busiest / 4
	}
	small, _ := form(t, 10, nil)
	large, hosts := form(t, 100, nil)
	at10, busiest10 := rate(small)
	at100, busiest100 := rate(large)
	hosts[0].Kill(false)
	large.Await(550*time.Millisecond, whole(large, available))
	large.Run(time.Second)
	withDead, _ := rate(large)
	t.Logf("messages a second: %d (busiest %d) at 10 nodes, %d (%d) at 100, %d with one dead", at10, busiest10, at100, busiest100, withDead)
	if at100 > 3*at10 || 2*withDead > 3*at100 {
		t.Error("want at most 3 times as many at 100 nodes, and at most half more with a dead one")
	}
}

// n3 has the only current copies. It goes down after a forced eviction, before it has handed them in.
func TestGapsWaitForAVoterOfAForcedChain(t *testing.T) {
	t.Parallel()
	w, hosts := form(t, 3, withDisks)
	w.Split(hosts[0])
	w.Run(2 * time.Second)
	spend(w, durable, 0, hosts[2])
	hosts[1].Kill(true)
	w.Heal()
	w.Run(2 * time.Second)
	w.intercept = func(p *packet) bool {
		_, report := p.message.Body.(ownership.Report)
		held := p.from.Host == hosts[2] && p.ordered() && !report
		if held {
			p.from.streams[p.to].heldUntil = w.now + time.Hour
		}
		return held
	}
	if err := hosts[2].Evict(hosts[1].Name, true); err != nil {
		t.Fatal(err)
	}
	w.Run(time.Second)
	hosts[2].Kill(true)
	w.intercept = nil
	w.Run(2 * time.Second)
	if got := countGaps(w, hosts[0]); got != w.Partitions {
		t.Errorf("only %d of %d partitions wait for n3", got, w.Partitions)
	}

	hosts[2].Restart()
	w.Await(5*time.Second, w.Healed)
	wantQuotas(t, w, Limit)
}
