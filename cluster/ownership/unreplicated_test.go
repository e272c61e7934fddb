package ownership

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/ring"
)

// Without standbys no other node can take over, so an owner needs neither a lease nor a replica.
func TestAnUnreplicatedOwnerNeedsNoLease(t *testing.T) {
	t.Parallel()
	for _, unreplicated := range []bool{false, true} {
		o := options()
		o.Self = identity(3) // n2 holds the tie-break
		o.Unreplicated = unreplicated
		d := newDriver(t, o)
		c := &Config{Version: Version{Chain{Rank: 1}, 1}, Lease: minLease, Members: []Member{
			{Identity: identity(2), Since: 1}, {Identity: o.Self, Since: 1},
		}}
		d.learn(t, c)
		d.do(t, &Message{From: identity(2).Process, To: o.Self.Process, Version: c.Version, Body: Report{}})
		d.clock += time.Second
		d.do(t, Tick{})
		a := d.Authority()
		owned := 0
		if a.HasLease(Primary, d.clock) {
			t.Fatal("the node has a lease")
		}
		for p := range ring.Partitions {
			if a.primary.routes.at(p).target != d.self.ID {
				continue
			}
			owned++
			for _, class := range []Class{Available, Durable} {
				got := a.Decide(p, class, d.clock)
				if (got.Mode == Full) != unreplicated || len(got.Replicas) > 0 || (a.Standby(p) == 0) != unreplicated {
					t.Fatalf("unreplicated %t, partition %d, standby %d: %+v", unreplicated, p, a.Standby(p), got)
				}
			}
		}
		if owned == 0 {
			t.Fatal("the node owns nothing")
		}
	}
}

// A node holds the partitions of a down member only to hand them back.
func TestAnUnreplicatedNodeDecidesForNoOther(t *testing.T) {
	t.Parallel()
	o := options()
	o.Unreplicated = true
	d := newDriver(t, o)
	d.do(t, Bootstrap{Wall: 1, Absent: []string{"n2"}})
	r, err := ring.Build([]string{"n1", "n2"})
	if err != nil {
		t.Fatal(err)
	}
	a := d.Authority()
	for p := range ring.Partitions {
		want := Unavailable
		if r.Members()[r.Owner(p)] == "n1" {
			want = Full
		}
		if got := a.Decide(p, Available, d.clock); got.Mode != want {
			t.Fatalf("partition %d: %+v, want mode %d", p, got, want)
		}
	}
}

// Its copies lack the returning member's counts, so it would admit their limits again.
func TestAnUnreplicatedNodeRedirectsWhileItHandsBack(t *testing.T) {
	t.Parallel()
	o := options()
	o.Unreplicated = true
	d := newDriver(t, o)
	d.do(t, Bootstrap{Wall: 1, Absent: []string{"n2"}})

	returned := configOf(Active, Active)
	returned.Version = d.primary.config.Version
	returned.Epoch++
	returned.Member(2).Since = returned.Epoch
	d.learn(t, returned)

	a := d.Authority()
	held := 0
	for p := range ring.Partitions {
		if a.Role(Primary, p) != Owner || a.primary.routes.at(p).target != 2 {
			continue
		}
		held++
		if got := a.Decide(p, Available, d.clock); got.Mode != Redirect {
			t.Fatalf("partition %d: %+v, want a redirect", p, got)
		}
	}
	if held == 0 {
		t.Fatal("the node holds none of n2's partitions")
	}
}
