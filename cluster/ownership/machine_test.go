package ownership

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/ring"
)

// Whole clusters are tested in package ownershipsim. These tests drive one machine.

// driver steps a machine, and answers what it asks of its own node.
type driver struct {
	*Machine
	clock  Time
	outbox []Message // to other nodes
	stored State
}

func options() Options {
	return Options{Self: identity(1), Partitions: ring.Partitions, Timing: NewTiming(50*time.Millisecond, 5*time.Minute)}
}

func newDriver(t testing.TB, o Options) *driver {
	t.Helper()
	m, err := New(time.Hour, o)
	if err != nil {
		t.Fatal(err)
	}
	return &driver{Machine: m, clock: time.Hour}
}

func (d *driver) do(t testing.TB, e Event) (wake Time) {
	t.Helper()
	for events := []Event{e}; len(events) > 0; events = events[1:] {
		out := d.Step(d.clock, events[0])
		for _, m := range out.Messages {
			if m.To.ID == d.self.ID {
				events = append(events, &m)
			} else {
				d.outbox = append(d.outbox, m)
			}
		}
		if out.Save != nil {
			d.stored = *out.Save
			events = append(events, Saved{out.Save.Serial})
		}
		for _, p := range out.Place {
			r, err := ring.Build(p.Names)
			if err != nil {
				t.Fatal(err)
			}
			homes := make([]string, ring.Partitions)
			for i := range homes {
				homes[i] = r.Members()[r.Owner(i)]
			}
			events = append(events, Placed{p.Scope, p.Version, homes})
		}
		if out.Reconcile != 0 {
			events = append(events, Reconciled{out.Reconcile})
		}
		wake = out.Wake
	}
	return wake
}

// learn has n2 tell the machine of c.
func (d *driver) learn(t testing.TB, c *Config) {
	t.Helper()
	d.do(t, &Message{From: identity(2).Process, To: d.self.Process, Version: c.Version, Config: c, Body: Heartbeat{Sent: 1, Health: &Health{Name: "n2"}}})
}

func TestInvalidOptions(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*Options){
		"cluster.deadline":    func(o *Options) { o.Timing.Deadline = 0 },
		"cluster.evict_after": func(o *Options) { o.Timing = NewTiming(time.Millisecond, time.Millisecond) },
		"DeadAfter":           func(o *Options) { o.Timing.DeadAfter = time.Hour },
		"an ID":               func(o *Options) { o.Self.ID = 0 },
		"partition 5000":      func(o *Options) { o.Disk = &Disk{Copies: []Copy{{Partition: 5000}}} },
		"partition -1":        func(o *Options) { o.Strays = []Stray{{Partition: -1}} },
	} {
		o := options()
		change(&o)
		if _, err := New(1, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestALoneNodeDecidesEverythingAndSleeps(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	if wake := d.do(t, Bootstrap{Wall: 1}); wake != Never {
		t.Errorf("wants a tick in %v", wake-d.clock)
	}
	a := d.Authority()
	for partition := range ring.Partitions {
		for _, class := range []Class{Available, Conserved, Durable} {
			if got := a.Decide(partition, class, d.clock+1000*time.Hour); got.Mode != Full || got.Room(100, 30, 0) != 70 {
				t.Fatalf("partition %d, class %d: %+v", partition, class, got)
			}
		}
	}
}

func TestQuotasWaitForAbsentMembers(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	d.do(t, Bootstrap{Wall: 1, Absent: []string{"n1", "n2"}})
	if got := d.Authority().Decide(0, Durable, d.clock); got.Mode != Unavailable {
		t.Errorf("while n2 may have the count: %+v", got)
	}
	d.do(t, Evict{Name: "n2"})
	if got := d.Authority().Decide(0, Durable, d.clock); got.Mode != Full {
		t.Errorf("after its eviction: %+v", got)
	}
}

func TestACrashMovesPartitionsOnlyToTheirStandbys(t *testing.T) {
	t.Parallel()
	for _, zones := range [][]string{{""}, {"a", "b"}, {"a", "b", "c"}} {
		c := configOf(make([]Status, 6)...)
		for i := range c.Members {
			c.Members[i].Zone = zones[i%len(zones)]
		}
		d := newDriver(t, options())
		d.learn(t, c)
		before := d.Authority().primary.routes

		next := *c
		next.Epoch = 2
		next.Members = slices.Clone(c.Members)
		next.Member(3).Status = Down
		d.learn(t, &next)
		inherited := make(map[ID]int)
		routes := d.Authority().primary.routes
		for i := range ring.Partitions {
			after := routes.at(i)
			want := before.at(i).target
			if want == 3 {
				want = before.at(i).standby
				inherited[want]++
			}
			sameZone := len(zones) > 1 && c.Member(after.target).Zone == c.Member(after.standby).Zone
			if after.target != want || after.standby == want || after.standby == 3 || sameZone {
				t.Fatalf("zones %q, partition %d: %+v became %+v", zones, i, before.at(i), after)
			}
		}
		for id, n := range inherited {
			if mean := ring.Partitions / 6 / len(inherited); len(inherited) < 3 || n < mean/2 || n > 2*mean {
				t.Errorf("zones %q: n%d is one of %d to inherit, and has %d partitions", zones, id, len(inherited), n)
			}
		}
	}
}

func TestRoom(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		d                        Decision
		limit, used, spent, want int64
	}{
		{Decision{}, 100, 0, 0, 0},
		{Decision{Mode: Full, Part: Whole}, 1e15, 1, 7, 1e15 - 1},
		{Decision{Mode: Full, Part: Whole}, 100, 130, 0, 0},
		{Decision{Mode: Full, Part: Whole / 2, UsesShare: true}, 100, 10, 45, 5},
		{Decision{Mode: Full, class: Conserved, Part: Whole / 3 * 2}, 99, 60, 0, 6},
		{Decision{Mode: Share, Part: Whole / 3}, 100, 0, 3, 30},
		{Decision{Mode: Share, Part: Whole / 3}, 100, 90, 3, 7},
		{Decision{Mode: Share, Part: Whole / 12}, 11, 0, 0, 1},
		{Decision{Mode: Share, Part: Whole / 12}, 11, 0, 1, 0},
		{Decision{Mode: Share, Part: Whole / 12}, 10, 2, 1, 7},
		{Decision{Mode: Share, Part: Whole / 6}, 5, 5, 0, 0},
		{Decision{Mode: Share}, 0, 0, 0, 0},
		{Decision{Mode: Share, class: Conserved, Part: Whole / 3}, 99, 20, 3, 10},
		{Decision{Mode: Share, class: Conserved, Part: Whole / 6}, 5, 0, 0, 0},
	} {
		if got := c.d.Room(c.limit, c.used, c.spent); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func BenchmarkDecide(b *testing.B) {
	d := newDriver(b, options())
	d.do(b, Bootstrap{Wall: 1})
	a := d.Authority()
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		a.Decide(i%ring.Partitions, Available, d.clock)
	}
}

func TestADemotedCopySaysWhenItWasComplete(t *testing.T) {
	t.Parallel()
	stored := configOf(Active, Active)
	stored.Epoch = 5
	stored.Member(1).Since = 3
	current := Span{Chain: stored.Chain, Since: 3}
	o := options()
	o.Disk = &Disk{State: State{Config: stored}, Copies: []Copy{
		{Partition: 0, Span: current},
		{Partition: 1, Span: current, Gap: AllLost},
		{Partition: 2, Span: Span{Chain: stored.Chain, Since: 1}},
	}}
	d := newDriver(t, o)
	removed := configOf(Down, Active)
	removed.Epoch = 6
	d.primary.install(removed)
	readmitted := configOf(Active, Active)
	readmitted.Epoch = 7
	readmitted.Member(1).Since = 7
	d.primary.install(readmitted)

	var got []uint64
	for _, op := range d.out.Ops {
		got = append(got, op.CompleteIn.Epoch)
	}
	if want := []uint64{5, 0, 0}; !slices.Equal(got, want) {
		t.Errorf("the copies were complete in epochs %v, want %v", got, want)
	}
}

func TestAFormerOwnerBehindABrokenStreamGetsASnapshot(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	g := d.primary
	g.install(configOf(Active, Active))
	g.receiveOrdered(2, Snapshot{Term: 2})
	g.restartStream(2)
	g.receiveOrdered(2, Transfer{})

	next := configOf(Active, Active)
	next.Epoch++
	g.install(next)
	isSnapshot := func(m Message) bool {
		_, ok := m.Body.(Snapshot)
		return ok
	}
	if !slices.ContainsFunc(d.out.Messages, isSnapshot) {
		t.Error("n2 counts as in sync, although it has missed writes")
	}
}

func TestBusyNodesWaitLongerForALiveVoter(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		events   []Event
		after    time.Duration
		silent   bool
		reported time.Duration
	}{
		"a busy voter":        {nil, time.Second, false, 150 * time.Millisecond},
		"an absurd report":    {nil, time.Minute, true, Never},
		"an idle node":        {nil, time.Second, true, 0},
		"a busy node":         {[]Event{Load{Delay: 150 * time.Millisecond}}, time.Second, false, 0},
		"a long silence":      {[]Event{Load{Delay: 150 * time.Millisecond}}, 3 * time.Second, true, 0},
		"the spike is over":   {[]Event{Load{Delay: 150 * time.Millisecond}, Load{}}, time.Second, true, 0},
		"gossip says it died": {[]Event{Load{Delay: 150 * time.Millisecond}, Peers{Live: []ID{2}, Dead: []ID{2}}}, time.Second, true, 0},
	} {
		d := newDriver(t, options())
		config := configOf(make([]Status, 3)...)
		config.Lease = minLease
		d.do(t, Peers{Live: []ID{2}})
		d.learn(t, config)
		asksForLease := Heartbeat{Sent: 2, Echo: d.clock, Health: &Health{Name: "n2", Delay: c.reported}}
		d.do(t, &Message{From: identity(2).Process, To: d.self.Process, Version: config.Version, Body: asksForLease})
		for _, e := range c.events {
			d.do(t, e)
		}
		d.clock += c.after
		d.do(t, Tick{})
		if got := slices.Contains(d.primary.silentVoters(), 2); got != c.silent {
			t.Errorf("%s: n2 counts as silent: %v", name, got)
		}
	}
}

func TestALeavingReplicaIsDroppedBeforeATransfer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status  Status
		zone    string
		dropped bool
	}{
		"a leaving member":                  {Leaving, "", true},
		"the next standby":                  {Active, "", false},
		"the only member of the other zone": {Leaving, "b", false},
	} {
		d := newDriver(t, options())
		g := d.primary
		config := configOf(Leaving, Active, c.status)
		config.Members[2].Zone = c.zone
		g.install(config)
		g.setCopy(OpOpen, 0, Owner, 2, Complete)
		g.partitions[0].replicas = []replica{{id: 3, state: synced}}
		isDrop := func(m Message) bool { return m.To.ID == 3 && m.Body == Body(Drop{}) }

		g.place(slices.Repeat([]string{"n2"}, len(g.partitions)))
		if slices.ContainsFunc(d.out.Messages, isDrop) {
			t.Errorf("%s was dropped before the target had a copy", name)
		}
		g.receiveOrdered(2, Ack{})
		if got := slices.ContainsFunc(d.out.Messages, isDrop); got != c.dropped {
			t.Errorf("%s: dropped: got %v, want %v", name, got, c.dropped)
		}
	}
}

func TestABusyNodeAsksForALongerLeaseOnceItHasLostOne(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	g := d.primary
	config := configOf(Active, Active, Active)
	config.Lease = minLease
	g.install(config)
	g.load = Load{Delay: 150 * time.Millisecond, ShortOfCPU: true}

	g.leaseEnd = Never
	if got := g.neededLease(); got != minLease {
		t.Errorf("with a lease: got %v, want %v", got, minLease)
	}
	g.leaseEnd = 0
	if got := g.neededLease(); got != 8*minLease {
		t.Errorf("without one: got %v, want %v", got, 8*minLease)
	}
}

func TestAMemberThatFitsNoLeaseWaitsToJoin(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		own, its time.Duration
		others   []Status
		waits    bool
	}{
		"the others are idle":          {0, 600 * ms, []Status{Active, Active}, true},
		"an absurd report":             {0, Never, []Status{Active, Active}, true},
		"a long lease is enough":       {0, 300 * ms, []Status{Active, Active}, false},
		"the others are busy too":      {150 * ms, 600 * ms, []Status{Active, Active}, false},
		"the cluster lacks a standby":  {0, 600 * ms, []Status{Active}, false},
		"one of the others is leaving": {0, 600 * ms, []Status{Active, Leaving}, false},
	} {
		g := newDriver(t, options()).primary
		g.load = Load{Delay: c.own}
		if got := g.tooBusyToJoin(&Health{Delay: c.its}, configOf(c.others...)); got != c.waits {
			t.Errorf("%s: got %t, want %t", name, got, c.waits)
		}
	}
}

func TestABusyNodeKeepsItsLease(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flooded              bool
		current, asked, want time.Duration
	}{
		"a quiet moment during the vote":     {true, minLease, 2 * minLease, 2 * minLease},
		"an overload with short round trips": {true, minLease, minLease, minLease},
		"a quiet moment in a worse one":      {true, 4 * minLease, minLease, 4 * minLease},
		"it is over":                         {false, 4 * minLease, 4 * minLease, minLease},
	} {
		d := newDriver(t, options())
		if c.flooded {
			d.do(t, Load{ShortOfCPU: true})
		}
		config := configOf(Active, Active, Active)
		config.Lease = c.current
		d.primary.install(config)
		d.primary.recovered = true
		d.primary.health = &Health{Lease: c.asked}
		if got := d.primary.neededLease(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestASlowMemberGetsNoKeysBackDuringASpike(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flooded  bool
		quickFor time.Duration
		slow     bool
	}{
		"an idle cluster":    {false, 15 * time.Second, false},
		"a spike":            {true, 15 * time.Second, true},
		"a lasting overload": {true, 2 * time.Minute, false},
	} {
		d := newDriver(t, options())
		if c.flooded {
			d.do(t, Load{ShortOfCPU: true})
		}
		g := d.primary
		g.install(configOf(Active, Active, Leaving))
		for _, id := range []ID{2, 3} {
			p := g.addPeer(id)
			p.heard = g.now
			p.reachable = true
			p.beat.Health = new(Health)
			p.pace = pace{delay: time.Millisecond, fastest: time.Millisecond, lagChanged: g.now - c.quickFor, slow: id == 3}
		}
		g.judgePace()
		if got := g.peer(3).slow; got != c.slow {
			t.Errorf("%s: n3 counts as slow: got %v, want %v", name, got, c.slow)
		}
	}
}
