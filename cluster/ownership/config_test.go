package ownership

import (
	"fmt"
	"testing"
	"time"
)

// configOf has a member of each given status, named n1, n2 and so on.
func configOf(statuses ...Status) *Config {
	c := &Config{Version: Version{Chain{Rank: 1}, 1}, Lease: minLease, Holdoff: minLease}
	for i, s := range statuses {
		c.add(Member{Identity: identity(i + 1), Status: s, Since: 1, Escrow: Whole / Fraction(len(statuses))})
	}
	return c
}

func identity(i int) Identity { return Identity{Process: Process{ID(i), 1}, Name: fmt.Sprint("n", i)} }

// in matches the members whose bit is set, n1's being the lowest.
func in(set int) func(*Member) bool { return func(m *Member) bool { return set>>(m.ID-1)&1 == 1 } }

func TestQuorum(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		members []Status
		set     int
		want    bool
	}{
		{nil, 0, false},
		{[]Status{Active}, 0b1, true},
		{[]Status{Active, Active}, 0b01, true},
		{[]Status{Active, Active}, 0b10, false},
		{[]Status{Active, Active, Active}, 0b001, false},
		{[]Status{Active, Leaving, Active}, 0b110, true},
		{[]Status{Down, Active, Active}, 0b010, true},
		{[]Status{Down, Active, Active}, 0b101, false},
		{[]Status{Active, Active, Active, Down, Down, Left}, 0b111001, false},
	} {
		if got := configOf(c.members...).quorum(in(c.set)); got != c.want {
			t.Errorf("members %v, set %b: quorum is %t", c.members, c.set, got)
		}
	}
}

func TestExactlyOneSideOfASplitIsAQuorum(t *testing.T) {
	t.Parallel()
	for size := 1; size <= 10; size++ {
		c := configOf(make([]Status, size)...)
		for set := range 1 << size {
			if c.quorum(in(set)) == c.quorum(in(^set)) {
				t.Fatalf("%d voters, set %b", size, set)
			}
		}
	}
}

func TestVersionOrder(t *testing.T) {
	t.Parallel()
	ascending := []Version{
		{},
		{Chain{1, 200, Process{2, 1}}, 9},
		{Chain{1, 200, Process{1, 1}}, 1},
		{Chain{1, 100, Process{3, 1}}, 1},
		{Chain{1, 100, Process{3, 1}}, 2},
		{Chain{2, 300, Process{4, 1}}, 1},
	}
	for i, a := range ascending {
		for j, b := range ascending {
			if a.after(b) != (i > j) {
				t.Errorf("%v after %v is %t", a, b, a.after(b))
			}
		}
	}
}

func TestLeaseDuration(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for _, c := range []struct {
		voters                    int
		deadline, roundTrip, want time.Duration
	}{
		{3, 50 * ms, 0, 300 * ms},
		{10, 50 * ms, 50 * ms, 300 * ms},
		{3, 50 * ms, 80 * ms, 600 * ms},
		{3, time.Second, ms, 1200 * ms},
		{11, 50 * ms, ms, 2400 * ms},
		{3, time.Hour, time.Hour, 4800 * ms},
	} {
		if got := NewTiming(c.deadline, time.Minute).lease(c.voters, c.roundTrip).granted(); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
