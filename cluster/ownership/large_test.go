package ownership

import (
	"slices"
	"testing"
	"time"
)

// largeConfig has that many active members, and the given lease.
func largeConfig(size int, lease time.Duration) *Config {
	c := configOf(slices.Repeat([]Status{Active}, size)...)
	c.Lease = lease
	c.Holdoff = lease
	return c
}

func TestTheFirstLeaseSuitsTheRoundTrip(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	d.tell(t, 2, Heartbeat{Sent: 1, Echo: d.clock - 150*time.Millisecond, Health: &Health{Name: "n2"}})
	d.do(t, Bootstrap{Wall: 1})
	if got := d.primary.config.Lease; got != 1200*time.Millisecond {
		t.Errorf("the lease is %v, want 1.2s", got)
	}
}

func TestTheFirstLeaseAllowsForNodesThatAreConnecting(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	d.do(t, Peers{Unidentified: 30})
	d.do(t, Bootstrap{Wall: 1})
	if got := d.primary.config.Lease; got != largeClusterLease {
		t.Errorf("the lease is %v, want %v", got, largeClusterLease)
	}
}

func TestAnOverloadedClusterSpreadsNewsMoreSlowly(t *testing.T) {
	t.Parallel()
	// rounds counts the rounds of heartbeats in 10 s of constant news.
	rounds := func(lease time.Duration) (count int) {
		d := newDriver(t, options())
		c := largeConfig(40, lease)
		d.learn(t, c)
		var peers Peers
		for _, m := range c.Members {
			peers.Live = append(peers.Live, m.ID)
		}
		d.do(t, peers)
		for range 1000 {
			d.clock += 10 * time.Millisecond
			d.primary.beatSoon()
			d.do(t, Tick{})
			if d.primary.lastBeat == d.clock {
				count++
			}
		}
		return count
	}
	normal := rounds(largeClusterLease)
	overloaded := rounds(maxLease)
	// With 39 peers, a round may leave every 435 ms, or every 870 ms with twice the lease.
	// That makes 23 and 12 rounds, and a few quick ones at first.
	if normal > 30 || overloaded > 16 {
		t.Errorf("%d rounds, and %d with twice the lease; want at most 30 and 16", normal, overloaded)
	}
}

func TestAWatcherFencesOnlyAfterTheGracePeriod(t *testing.T) {
	t.Parallel()
	for graceOver, want := range map[bool]time.Duration{false: largeClusterLease, true: 400 * time.Millisecond} {
		d := newDriver(t, options())
		d.learn(t, largeConfig(12, largeClusterLease))
		start := d.clock
		d.tell(t, 3, Heartbeat{Sent: 1, Echo: start, GraceOver: graceOver, Health: &Health{Name: "n3"}})

		next := largeConfig(12, largeClusterLease)
		next.Epoch++
		next.Member(3).Status = Down
		d.tell(t, 2, Accept{Ballot{10, identity(2).Process}, next})
		for len(d.primary.health.Fenced) == 0 && d.clock < start+time.Minute {
			d.clock += 10 * time.Millisecond
			d.do(t, Tick{})
		}
		if got := d.clock - start; got != want {
			t.Errorf("with GraceOver %t, n3 was fenced after %v, want %v", graceOver, got, want)
		}
	}
}

func TestANodeAnnouncesTheEndOfItsGracePeriod(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	d.learn(t, largeConfig(12, largeClusterLease))
	d.do(t, Peers{Live: []ID{2}})
	d.clock += time.Second
	d.do(t, Tick{})
	if sent[Heartbeat](d).GraceOver {
		t.Error("it announced the end while it still relies on the grace period")
	}
	d.clock += largeClusterLease
	d.do(t, Tick{})
	if !sent[Heartbeat](d).GraceOver {
		t.Error("it has not announced the end after a whole lease")
	}
}
