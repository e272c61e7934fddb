package testcluster

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// pollInterval is how often Await tests its condition.
const pollInterval = 10 * time.Millisecond

// Await lets time pass until done returns true, and returns how long that took. If it takes
// longer than within, the test fails with a message that includes what.
func (c *Cluster) Await(within time.Duration, what string, done func() bool) time.Duration {
	c.t.Helper()
	start := time.Now()
	for !done() {
		if time.Since(start) > within {
			c.t.Fatalf("testcluster: waited %v for %s", within, what)
		}
		time.Sleep(pollInterval)
	}
	return time.Since(start)
}

// agreement is the state on which nodes with the same label must agree.
type agreement struct {
	digest uint64
	owners map[string]uint64 // incarnation by ID; 0 for an owner that is down or paused
}

// Agree reports whether all running nodes are ready, and whether those with the same label see
// the same owners and the same assignment of keys. It ignores paused nodes.
func (c *Cluster) Agree() bool {
	first := make(map[string]agreement) // by label
	for _, n := range c.running {
		if n.paused {
			continue
		}
		if !n.Readiness().Ready {
			return false
		}
		seen := c.seenBy(n)
		other, known := first[n.options.Label]
		if !known {
			first[n.options.Label] = seen
		} else if other.digest != seen.digest || !maps.Equal(other.owners, seen.owners) {
			return false
		}
	}
	return true
}

// seenBy returns the placement digest and the owners as n sees them.
func (c *Cluster) seenBy(n *Node) agreement {
	a := agreement{digest: n.Digest(), owners: make(map[string]uint64)}
	for _, m := range n.Members() {
		if !m.Placed {
			continue
		}
		a.owners[m.ID] = 0 // nodes may remember different incarnations of a dead member
		if other := c.nodes[m.ID]; other != nil && other.running && !other.paused {
			a.owners[m.ID] = m.Incarnation
		}
	}
	return a
}

// Connected reports whether every running node has a session to every running owner with the
// same label. It ignores paused nodes.
func (c *Cluster) Connected() bool {
	return !slices.ContainsFunc(c.running, func(n *Node) bool { return !n.paused && !c.reachesAll(n) })
}

// reachesAll reports whether n reaches every running, unpaused owner with the same label.
func (c *Cluster) reachesAll(n *Node) bool {
	reached := make(map[string]bool)
	for _, m := range n.Members() {
		reached[m.ID] = m.Reachable
	}
	return !slices.ContainsFunc(c.running, func(other *Node) bool {
		return !other.paused && other.options.Label == n.options.Label &&
			!reached[other.Name()] && !other.isClient()
	})
}

// isClient reports whether n has the client role now. A node without a disk takes it beside owners with quotas.
func (n *Node) isClient() bool {
	return slices.ContainsFunc(n.Members(), func(m cluster.MemberStatus) bool {
		return m.ID == n.Name() && m.Role == cluster.RoleClient
	})
}
