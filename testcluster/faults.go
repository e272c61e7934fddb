package testcluster

import (
	"net/netip"
	"time"
)

// Pause holds back all traffic to and from a node until [Cluster.Resume]. The node keeps
// running, and decides checks as if its peers were unreachable.
func (c *Cluster) Pause(name string) {
	c.t.Helper()
	n := c.mustBeRunning(name)
	n.paused = true
	n.host.Pause()
}

// Resume undoes Pause.
func (c *Cluster) Resume(name string) {
	c.t.Helper()
	n := c.mustBeRunning(name)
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
	c.mustBeRunning(name).host.Stall(d)
}

// Throttle stalls a node for the first part of every period, as a CPU quota
// does, until the node ends or Throttle is called with stopped 0. See
// [Cluster.Stall] for what that stops.
func (c *Cluster) Throttle(name string, stopped, period time.Duration) {
	c.t.Helper()
	if stopped < 0 || (stopped > 0 && stopped >= period) {
		c.t.Fatalf("testcluster: cannot stop node %q for %v of every %v: want at least 0 and less than the period", name, stopped, period)
	}
	c.mustBeRunning(name).host.Throttle(stopped, period)
}

// Cut blocks traffic in both directions between the nodes in a and the nodes in b, until
// [Cluster.Heal].
func (c *Cluster) Cut(a, b []string) {
	c.t.Helper()
	c.CutOneWay(a, b)
	c.CutOneWay(b, a)
}

// CutOneWay blocks traffic from the nodes in from to the nodes in to, until [Cluster.Heal].
func (c *Cluster) CutOneWay(from, to []string) {
	c.t.Helper()
	for _, a := range from {
		for _, b := range to {
			if a != b {
				c.network.CutOneWay(c.mustAddress(a), c.mustAddress(b))
			}
		}
	}
}

// Reject is like [Cluster.Cut], but imitates a firewall that rejects traffic instead of dropping
// it. Open connections are reset and new ones are refused, so each side looks dead to the other.
// Unlike after [Cluster.Kill], no node is evicted at once.
func (c *Cluster) Reject(a, b []string) {
	c.t.Helper()
	for _, from := range a {
		for _, to := range b {
			if from != to {
				c.network.Reject(c.mustAddress(from), c.mustAddress(to))
			}
		}
	}
}

// Heal undoes every Cut, CutOneWay, CutZone and Reject.
func (c *Cluster) Heal() {
	clear(c.cutZones)
	c.network.Heal()
}

// Delay sets the one-way latency of everything sent from now on: base plus a random duration of
// up to jitter. Jitter can reorder packets.
func (c *Cluster) Delay(base, jitter time.Duration) { c.network.Delay(base, jitter) }

// Loss sets the probability, from 0 to 1, that a packet is lost. Data written to a connection is
// delayed with the same probability, as if it were retransmitted.
func (c *Cluster) Loss(p float64) { c.network.Loss(p) }

// Duplicate sets the probability, from 0 to 1, that a packet arrives twice.
func (c *Cluster) Duplicate(p float64) { c.network.Duplicate(p) }

// Slow adds extra latency to everything that a node sends or receives, until the node ends. An
// extra of 0 removes it.
func (c *Cluster) Slow(name string, extra time.Duration) {
	c.t.Helper()
	c.mustBeRunning(name).host.Slow(extra)
}

// StepClock moves a node's wall clock forward, or back if by is negative. The step lasts until
// the node ends.
func (c *Cluster) StepClock(name string, by time.Duration) {
	c.t.Helper()
	c.mustBeRunning(name).clockOffset.Add(int64(by))
}

// mustAddress returns the named node's address, and fails the test if it was never started.
func (c *Cluster) mustAddress(name string) netip.Addr {
	c.t.Helper()
	c.mustExist(name)
	return c.address(name)
}
