package ownership

import (
	"slices"
	"testing"
	"time"
)

// tell delivers a message of the current epoch from node i.
func (d *driver) tell(t *testing.T, i int, b Body) {
	t.Helper()
	d.do(t, &Message{From: identity(i).Process, To: d.self.Process, Version: d.primary.config.Version, Body: b})
}

// acceptsAfter proposes to remove n3, and returns how long the answer takes.
func (d *driver) acceptsAfter(t *testing.T) time.Duration {
	t.Helper()
	next := configOf(Active, Active, Down)
	next.Epoch = 2
	start := d.clock
	d.tell(t, 2, Accept{Ballot{10, identity(2).Process}, next}) // a late round, which n1 leaves time for
	for sent[Accepted](d) == nil && d.clock < start+time.Minute {
		d.clock += time.Millisecond
		d.do(t, Tick{})
	}
	return d.clock - start
}

// sent returns the latest body of type B that the machine has sent to another node.
func sent[B Body](d *driver) (latest *B) {
	for _, m := range d.outbox {
		if b, ok := m.Body.(B); ok {
			latest = &b
		}
	}
	return latest
}

func TestARemovalWaitsForTheGrant(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	d.learn(t, configOf(Active, Active, Active))
	d.clock += time.Second
	d.tell(t, 3, Heartbeat{Sent: 1, Echo: d.clock, Health: &Health{Name: "n3"}})
	if !sent[Heartbeat](d).Grant {
		t.Fatal("n3 got no grant")
	}
	if got := d.acceptsAfter(t); got != minLease {
		t.Errorf("accepted after %v, want %v", got, minLease)
	}
}

func TestARemovalWaitsForTheLeasesOfEarlierEpochs(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	c := configOf(Active, Active, Active)
	c.Holdoff = time.Second
	d.learn(t, c)
	if got := d.acceptsAfter(t); got != c.Holdoff {
		t.Errorf("accepted after %v, want %v", got, c.Holdoff)
	}
}

func TestARestartKeepsTheVote(t *testing.T) {
	t.Parallel()
	o := options()
	o.Disk = new(Disk)
	d := newDriver(t, o)
	d.learn(t, configOf(Active, Active, Active))
	d.acceptsAfter(t)

	o.Self.Instance = 2
	o.Disk.State = d.stored
	d = newDriver(t, o)
	d.tell(t, 3, Prepare{Ballot{20, identity(3).Process}})
	if p := sent[Promise](d); p == nil || p.Vote.Accepted.Round != 10 || p.Vote.Value.Member(3).Status != Down {
		t.Errorf("promise %+v does not have the accepted value", p)
	}
}

func TestRecoveryPromotesTheBestCopy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		second, third Report
		want          ID
	}{
		"latest term":    {Report{Copies: []ReportedCopy{{Role: Replica, Term: 4}}}, Report{Copies: []ReportedCopy{{Role: Replica, Term: 5}}}, 3},
		"least loss":     {Report{Copies: []ReportedCopy{{Role: Replica, Term: 5, Gap: MemoryLost}}}, Report{Copies: []ReportedCopy{{Role: Replica, Term: 4}}}, 3},
		"owner":          {Report{Copies: []ReportedCopy{{Role: Replica, Term: 4}}}, Report{Copies: []ReportedCopy{{Role: Owner, Term: 4}}}, 3},
		"replica":        {Report{Strays: []Stray{{Term: 9}}}, Report{Copies: []ReportedCopy{{Role: Replica, Term: 4, Gap: AllLost}}}, 3},
		"equal replicas": {Report{Copies: []ReportedCopy{{Role: Replica, Term: 4}}}, Report{Copies: []ReportedCopy{{Role: Replica, Term: 4}}}, 2},
	} {
		d := newDriver(t, options())
		d.learn(t, configOf(Active, Active, Active))
		d.tell(t, 2, c.second)
		d.tell(t, 3, c.third)
		if got := d.primary.partitions[0].owner; got != c.want {
			t.Errorf("%s: the owner is n%d, want n%d", name, got, c.want)
		}
	}
}

func TestAReplicaConfirmsOnlyWritesThatItHas(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	c := configOf(Active, Active, Down)
	d.learn(t, c)
	d.tell(t, 2, Snapshot{Partition: 7, Term: 5})
	for _, want := range []struct {
		from, partition int
		term            uint64
		apply, confirm  bool
	}{
		{2, 7, 5, true, true},
		{2, 7, 4, false, true},
		{2, 7, 6, false, false},
		{2, 8, 5, false, false},
		{3, 7, 5, false, false},
	} {
		w := Write{identity(want.from).Process, Primary, c.Version, want.partition, want.term, Durable}
		apply, reply := d.Authority().Replicate(w, false)
		if confirm := reply == Confirm; apply != want.apply || confirm != want.confirm {
			t.Errorf("%+v: got apply %t, confirm %t", want, apply, confirm)
		}
	}
}

func TestAHandoffResumesWhenItsTargetIsReachable(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	d.learn(t, configOf(Active, Active, Active))
	d.do(t, Peers{Live: []ID{2, 3}})
	beat := func() {
		d.tell(t, 2, Heartbeat{Sent: d.clock, Echo: d.clock, Health: &Health{Name: "n2", Flags: HasLease}})
	}
	beat()
	d.clock += time.Second // n2 falls silent, and keeps its lease
	d.do(t, Tick{})

	// n1 becomes the owner of a partition whose target is n2.
	i := slices.IndexFunc(d.primary.partitions, func(p partition) bool { return p.target == 2 })
	d.tell(t, 2, Snapshot{Partition: i})
	d.tell(t, 2, Transfer{Partition: i})
	if sent[Transfer](d) != nil {
		t.Fatal("handed off to an unreachable target")
	}
	beat()
	if got := sent[Transfer](d); got == nil || got.Partition != i {
		t.Errorf("sent %+v, want the transfer of partition %d", got, i)
	}
}

func TestTransfersLeaveInBatches(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	d.learn(t, configOf(Active, Active, Active))
	d.do(t, Peers{Live: []ID{2, 3}})
	due := 0
	for i, p := range d.primary.partitions {
		if p.target == 2 { // n1 becomes its owner while n2 cannot take it
			d.tell(t, 2, Snapshot{Partition: i})
			d.tell(t, 2, Transfer{Partition: i})
			due++
		}
	}
	transfers := func() (n int) {
		for _, m := range d.outbox {
			if _, ok := m.Body.(Transfer); ok {
				n++
			}
		}
		d.outbox = nil
		return n
	}
	start := d.clock
	d.tell(t, 2, Heartbeat{Sent: d.clock, Echo: d.clock, Health: &Health{Name: "n2", Flags: HasLease}})
	for due > 0 && d.clock < start+minLease/2 {
		wake := d.do(t, Tick{})
		n := transfers()
		if n > 64 {
			t.Fatalf("%d transfers at once, want at most 64", n)
		}
		due -= n
		d.clock = wake
	}
	if due != 0 {
		t.Errorf("%d partitions are not transferred after %v", due, d.clock-start)
	}
}

// withLongLease returns one of three voters, whose lease is longer than quick round trips need.
func withLongLease(t *testing.T) (*driver, *Config) {
	t.Helper()
	d := newDriver(t, options())
	c := configOf(Active, Active, Active)
	c.Lease = 4 * minLease
	d.learn(t, c)
	return d, c
}

// A shorter lease takes a new epoch, which would start the copying again.
func TestTheLeaseShrinksOnlyAfterCopying(t *testing.T) {
	t.Parallel()
	d, c := withLongLease(t)
	needs := func(when string, want time.Duration) {
		t.Helper()
		if got := d.primary.health.Lease; got != want {
			t.Errorf("%s: n1 asks for a lease of %v, want %v", when, got, want)
		}
	}
	needs("before the reports", c.Lease)
	d.tell(t, 2, Report{})
	d.tell(t, 3, Report{})
	for i := range d.primary.partitions {
		if p := &d.primary.partitions[i]; p.Role == Owner {
			needs("with a snapshot under way", c.Lease)
			d.tell(t, int(p.standby), Ack{i})
		}
	}
	needs("with all replicas in sync", minLease)
}

// Each change of the lease takes an epoch, which an overloaded cluster can hardly afford.
func TestOneQuickAnswerDoesNotShrinkTheLease(t *testing.T) {
	t.Parallel()
	d, c := withLongLease(t)
	d.tell(t, 2, Report{})
	d.tell(t, 3, Report{})
	for i := range d.primary.partitions {
		if p := &d.primary.partitions[i]; p.Role == Owner {
			d.tell(t, int(p.standby), Ack{i})
		}
	}

	needsAfter := func(heartbeats int, roundTrip, want time.Duration) {
		t.Helper()
		for range heartbeats {
			d.clock += lease(c.Lease).heartbeat()
			for _, i := range []int{2, 3} {
				health := &Health{Name: identity(i).Name, Lease: c.Lease}
				d.tell(t, i, Heartbeat{Sent: d.clock, Echo: d.clock - roundTrip, Grant: true, Health: health})
			}
		}
		if got := d.primary.neededLease(); got != want {
			t.Errorf("after %d round trips of %v, n1 needs a lease of %v, want %v", heartbeats, roundTrip, got, want)
		}
	}
	needsAfter(10, 120*time.Millisecond, c.Lease)
	needsAfter(1, time.Millisecond, c.Lease)
	needsAfter(10, time.Millisecond, minLease)
}
