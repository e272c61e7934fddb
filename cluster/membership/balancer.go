package membership

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
)

// A seed can be a load balancer, such as a Kubernetes Service with a cluster IP. Its address never changes,
// so no DNS cache can hide the nodes behind it. But each exchange reaches a random one of them.

// balancerSamples is how many more exchanges a starting node has with a load balancer.
const balancerSamples = 8

// checkForBalancer notes from the outcome of an exchange whether t is a working load balancer: a seed's
// only address, which answers although it is no member's own. A starting node then asks it several times more.
// With one exchange each, two new nodes could meet only each other, and take that for the whole cluster.
func (m *Membership) checkForBalancer(t target, err error) {
	if !t.only {
		return
	}
	isMember := slices.ContainsFunc(m.table.boots(), func(b boot) bool { return b.gossip == t.addr })
	isBalancer := err == nil && !isMember

	m.mu.Lock()
	m.balancers[t.seed] = isBalancer
	starting := m.isStartingLocked()
	m.mu.Unlock()
	if isBalancer && starting {
		m.sampleBalancer(t) // it may choose a node that does not listen yet
	}
}

// sampleBalancer has balancerSamples exchanges with t, and reports whether all have succeeded.
func (m *Membership) sampleBalancer(t target) bool {
	var failed atomic.Bool
	var exchanges sync.WaitGroup
	for range balancerSamples {
		exchanges.Go(func() {
			if m.pushPull(t) != nil {
				failed.Store(true)
			}
		})
	}
	exchanges.Wait()
	return !failed.Load()
}

// isOnlyOfItsVersion reports whether all has no address of ap's IP version besides ap.
func isOnlyOfItsVersion(ap netip.AddrPort, all []netip.AddrPort) bool {
	return !slices.ContainsFunc(all, func(other netip.AddrPort) bool {
		return other != ap && other.Addr().Is4() == ap.Addr().Is4()
	})
}
