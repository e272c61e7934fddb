package testcluster

import (
	"net/netip"
	"time"
)

// Pause holds everything that a node sends and is sent, until Resume. The
// node itself runs on and finds that nobody answers; what it decides
// meanwhile is its own.
func (c *Cluster) Pause(name string) {
	c.t.Helper()
	n := c.must(name)
	n.paused = true
	n.host.Pause()
}

// Resume undoes Pause.
func (c *Cluster) Resume(name string) {
	c.t.Helper()
	n := c.must(name)
	n.paused = false
	n.host.Resume()
}

// Stall imitates a process that is stopped for d, by SIGSTOP or a busy host.
// It returns at once.
//
// A stall stops the node's network input and output: what the node sends or
// dials leaves when the stall ends, and it receives then what was sent to it
// meanwhile. Unlike with Pause, what was already on its way arrives on time,
// and peers can still connect, as they can to a stopped process.
//
// Virtual time is shared, so a stall does not stop the node's timers,
// goroutines, clock or disk writes, nor calls that the test makes on the node.
// Send checks through other nodes meanwhile.
func (c *Cluster) Stall(name string, d time.Duration) {
	c.t.Helper()
	c.must(name).host.Stall(d)
}

// Throttle stalls a node for the first part of every period, as a CPU quota
// does, until the node ends or Throttle is called with stopped 0. See
// [Cluster.Stall] for what that stops.
func (c *Cluster) Throttle(name string, stopped, period time.Duration) {
	c.t.Helper()
	if stopped < 0 || stopped > 0 && stopped >= period {
		c.t.Fatalf("testcluster: cannot stop node %q for %v of every %v: want at least 0 and less than the period", name, stopped, period)
	}
	c.must(name).host.Throttle(stopped, period)
}

// Cut ends all traffic, both ways, between every node of a and every one of
// b, until Heal.
func (c *Cluster) Cut(a, b []string) {
	c.t.Helper()
	c.CutOneWay(a, b)
	c.CutOneWay(b, a)
}

// CutOneWay ends all traffic from every node of one list to every one of the
// other, until Heal.
func (c *Cluster) CutOneWay(from, to []string) {
	c.t.Helper()
	for _, a := range from {
		for _, b := range to {
			if a != b {
				c.network.CutOneWay(c.known(a), c.known(b))
			}
		}
	}
}

// Reject is Cut by a firewall that answers instead of staying silent: open
// connections are reset and new ones are refused, so each side looks to the
// other as if it had been killed.
func (c *Cluster) Reject(a, b []string) {
	c.t.Helper()
	for _, from := range a {
		for _, to := range b {
			if from != to {
				c.network.Reject(c.known(from), c.known(to))
			}
		}
	}
}

// Heal undoes every Cut, CutOneWay, CutZone and Reject.
func (c *Cluster) Heal() {
	clear(c.cutZones)
	c.network.Heal()
}

// Delay sets how long everything takes that is sent from now on, in each
// direction: base, and at random up to jitter more, so that packets overtake
// each other.
func (c *Cluster) Delay(base, jitter time.Duration) { c.network.Delay(base, jitter) }

// Loss sets the probability, 0 to 1, with which a packet is lost, and with
// which what is written to a connection arrives late.
func (c *Cluster) Loss(p float64) { c.network.Loss(p) }

// Duplicate sets the probability, 0 to 1, with which a packet arrives twice.
func (c *Cluster) Duplicate(p float64) { c.network.Duplicate(p) }

// Slow sets how much longer everything takes that a node sends or receives,
// until it ends. 0: no longer.
func (c *Cluster) Slow(name string, extra time.Duration) {
	c.t.Helper()
	c.must(name).host.Slow(extra)
}

// StepClock sets a node's wall clock forward by so much, or back if that is negative,
// until the node ends.
func (c *Cluster) StepClock(name string, by time.Duration) {
	c.t.Helper()
	c.must(name).ahead.Add(int64(by))
}

// known returns the address of a node that was started at some time.
func (c *Cluster) known(name string) netip.Addr {
	c.t.Helper()
	if c.nodes[name] == nil {
		c.t.Fatalf("testcluster: no node %q was ever started", name)
	}
	return c.address(name)
}
